title: Partition a follower briefly
load: { workload: register, rate: 50/s, reads: 0.5, sample: 100 }
objectives: { linearizable: true }
method:
  - hold: 2s
  - fault: { id: cut, kind: partition, target: region of a standby }
  - hold: 3s
  - heal: cut
  - wait-for: { event: steady }
