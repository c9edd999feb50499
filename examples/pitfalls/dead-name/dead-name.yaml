title: Kill the primary and remove its DNS name
objectives: { rto: 35s }
load: { rate: 20/s }
method:
  - hold: 6s
  - fault: { id: outage, kind: container-kill, target: primary, remove-names: true }
  - wait-for: { event: failover-complete, within: 40s }
  - wait-for: { event: steady }
  - heal: outage
  - wait-for: { event: resynced }
