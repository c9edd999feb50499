title: Reboot the host
objectives: { rto: 25s }
load: { rate: 20/s }
method:
  - hold: 3s
  - fault: { id: reboot, kind: power-loss, target: all regions, reboot: clean, wait-out: true }
  - heal: reboot
  - wait-for: { event: steady, within: 30s }
