title: Isolate the primary together with its local clients
objectives: { rto: 45s, rpo: 0s }
load: { rate: 20/s }
method:
  - hold: 3s
  - fault: { id: cut, kind: partition, target: region of primary, for: 60s }
  - wait-for: { event: failover-complete }
  - hold: 10s
  - heal: cut
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
