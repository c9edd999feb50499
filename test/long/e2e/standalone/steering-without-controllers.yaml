title: Steer around a lost standby region while all controllers and etcd are dead
objectives: { rto: 45s, rpo: 0s }
load: { rate: 50/s, reads: 0.7, from: [eu] }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - fault: { id: control, kind: container-kill, target: 'controller.*, etcd.*' }
  - hold: 3s
  - fault: { id: outage, kind: partition, target: region b }
  - wait-for: { event: steady }
  - hold: 5s
    expect: { failed: 0 }
  - heal: outage
  - heal: control
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
  - hold: 3s
