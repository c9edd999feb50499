# yaml-language-server: $schema=../runbook.schema.json
# See host-reboot.md.
title: Reboot the host
description: Docker starts only the services with a restart policy, and ignores depends_on.
parameters:
  reboot: { default: clean, one-of: [clean, hard], description: Whether the services shut down first. }
objectives: { rto: 60s }
load: { rate: 40/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: reboot, kind: power-loss, target: all regions, reboot: '${reboot}', wait-out: true }
  - heal: reboot
  - wait-for: { event: steady }
