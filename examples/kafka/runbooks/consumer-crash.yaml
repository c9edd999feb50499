title: Kill the consumer
objectives: { drain-time: 60s }
load: { workload: queue, rate: 20/s }
method:
  - hold: 5s
  - fault: { id: crash, kind: container-kill, target: consumer }
  - hold: 3s
  - heal: crash
  - hold: 15s
