title: Restart the primary
objectives: { rto: 30s, rpo: 30s }
load: { rate: 50/s }
method:
  - hold: 3s
  - fault: { id: crash, kind: container-kill, target: primary, wait-out: true }
  - hold: 1s
  - heal: crash
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
