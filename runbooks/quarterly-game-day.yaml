# yaml-language-server: $schema=./runbook.schema.json
# See quarterly-game-day.md.
title: Quarterly game day
description: A switchover, two process crashes, a region loss and a failback.
parameters:
  target:
    default: a
    one-of: [a, b, c]
    description: Home region, which is also the region that fails
  refuge:
    default: b
    one-of: [a, b, c]
    description: Destination of the switchover; must differ from target
topology: { steering: glb, commit: quorum, home: '${target}' }
objectives: { rto: 15s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
abort-when: { no-acks-for: 90s }
method:
  - hold: 10s
  - manual: Is everybody here, and does everybody know that this is a drill?
  # The planned switchover must not affect clients.
  - action: { kind: switchover, to: '${refuge}' }
  - hold: 10s
  # On a slow machine, a standby may still be starting or catching up.
  - wait-for: { event: resynced, within: 60s }
  - action: failback
  - hold: 10s
  - wait-for: { event: resynced, within: 60s }
  # Crashes of a standby's WAL receiver and controller must not affect clients either.
  - parallel:
      - fault:
          {
            id: receiver,
            kind: process-crash,
            target: 'postgres.${refuge}',
            process: 'postgres: walreceiver',
            background: true,
          }
      - fault: { id: controller, kind: container-kill, target: 'controller.${refuge}', background: true }
  - hold: 10s
    expect: { failed: 0 }
  - parallel:
      - heal: receiver
      - heal: controller
  - wait-for: { event: resynced, within: 60s }
  - manual: Region ${target} is about to lose its network and its power.
  - fault: { id: outage, kind: power-loss, target: 'region ${target}' }
  - wait-for: { event: failover-complete, within: 45s }
  - hold: 20s
  - manual: Region ${target} has power again. Bring it back?
  - heal: outage
  - wait-for: { event: resynced, within: 120s }
  - manual: All replicas stream again. Fail back to the home region?
  - action: failback
  - hold: 10s
rollback:
  - heal: outage
