title: Replace the primary's volume
objectives: { rto: 60s, rpo: 30s }
load: { rate: 20/s }
method:
  - hold: 3s
  - fault: { id: volume, kind: disk-loss, target: primary, wait-out: true }
  - heal: volume
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
