title: Isolate the primary together with its local clients
objectives: { rpo: 0s }
load: { rate: 20/s }
method:
  - hold: 5s
  - fault: { id: cut, kind: partition, target: region of primary, for: 30s }
  - hold: 30s
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
