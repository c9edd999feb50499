# yaml-language-server: $schema=./runbook.schema.json
# Each region has a different wall-clock offset. See clock-skew.md.
title: Partition the primary region while all clocks are skewed
topology: { regions: [a, b, c], steering: glb, commit: quorum }
objectives: { rto: 8s, rto-first-write: 3s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault:
      id: ahead
      kind: clock-skew
      target: 'app.a, gate.a, controller.a, etcd.a, postgres.a, redis.a, kafka.a, bridge.a, dns.a'
      by: +5m
      background: true
  - fault:
      id: behind
      kind: clock-skew
      target: 'app.b, gate.b, controller.b, etcd.b, postgres.b, redis.b, kafka.b, bridge.b, dns.b'
      by: -5m
      background: true
  - fault:
      id: far-ahead
      kind: clock-skew
      target: 'app.c, gate.c, controller.c, etcd.c, postgres.c, redis.c, kafka.c, bridge.c, dns.c'
      by: +1h
      background: true
  - hold: 10s
    expect: { failed: 0 }
  - fault: { id: cut, kind: partition, target: region a }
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
