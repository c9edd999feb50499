# yaml-language-server: $schema=../runbook.schema.json
# See clock-skew.md.
title: Partition the primary region while all clocks are skewed
description: Each region has a different wall-clock offset.
topology: { steering: glb, commit: quorum }
stacks: { reference: { region-count: 3 } }
objectives: { rto: 8s, rto-first-write: 3s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault:
      id: ahead
      kind: clock-skew
      target: 'app.primary, gate.primary, controller.primary, etcd.primary, postgres.primary, redis.primary, kafka.primary, bridge.primary'
      by: +5m
      background: true
  - fault:
      id: behind
      kind: clock-skew
      target: 'app.standby, gate.standby, controller.standby, etcd.standby, postgres.standby, redis.standby, kafka.standby, bridge.standby'
      by: -5m
      background: true
  - fault:
      id: far-ahead
      kind: clock-skew
      target: 'app.second-standby, gate.second-standby, controller.second-standby, etcd.second-standby, postgres.second-standby, redis.second-standby, kafka.second-standby, bridge.second-standby'
      by: +1h
      background: true
  - hold: 10s
    expect: { failed: 0 }
  - fault: { id: cut, kind: partition, target: region of primary }
  - wait-for: { event: failover-complete, within: 45s }
  - hold: 15s
  - heal: cut
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
  - heal: ahead
  - heal: behind
  - heal: far-ahead
  - hold: 10s
    expect: { failed: 0 }
