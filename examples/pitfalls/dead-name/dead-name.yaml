title: Kill the primary and remove its DNS name
# Sentinel detects the failure after 30 s. The limit leaves time for two split votes.
objectives: { rto: 45s }
load: { rate: 20/s }
method:
  - hold: 6s
  - fault: { id: outage, kind: container-kill, target: primary, remove-names: true }
  - wait-for: { event: failover-complete, within: 50s }
  - wait-for: { event: steady }
  - heal: outage
  - wait-for: { event: resynced }
