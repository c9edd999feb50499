title: Isolate the partition's leader together with its local clients
objectives: { rto: 60s, rpo: 0s }
load: { rate: 20/s }
method:
  - hold: 3s
  - fault: { id: cut, kind: partition, target: region of primary }
  - wait-for: { event: failover-complete }
  - hold: 10s
  - heal: cut
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
