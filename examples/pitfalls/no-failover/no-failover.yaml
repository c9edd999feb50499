title: Isolate the primary for less time than the RTO allows
objectives: { rto: 60s }
load: { rate: 50/s }
method:
  - hold: 3s
  - fault: { id: cut, kind: partition, target: region of primary, for: 25s }
  - hold: 25s
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
