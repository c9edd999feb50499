# yaml-language-server: $schema=../runbook.schema.json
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
advice:
  background: >-
    The wall clocks of all containers are skewed: by +5 minutes in region a, -5 minutes in b and +1 hour in c. Then
    region a, the primary, is partitioned from all other sites. The clock of a custom app cannot be skewed; if you use
    one, remove `app` from the targets. The drill verifies that no decision depends on wall time or on synchronized
    clocks. Log timestamps are wrong during the fault, but events remain ordered by a hybrid logical clock (`hybrid`
    in `timeline.ndjson`).
  expected: >-
    Failover and failback take as long as with correct clocks. Permits, leases and heartbeats use local monotonic
    clocks. Epochs and WAL positions determine the order of writes.
  if-it-fails: >-
    A failed request before the partition, a second failover, or a lost or duplicate event suggests that a component
    compares the clocks of two machines. If Kafka has no leader for `orders`, a broker's clock stepped back while the
    machine was saturated. Recreate the world and reduce the load.
  variations: >-
    `--set "method[1].fault.by=-1h"` sets the clocks of the primary region back instead.
  manual-response:
    - Check the clock offsets of all machines before you correlate their logs.
    - >-
      Correct one machine at a time. Stop its services before you set its clock back, because some, such as Kafka, can
      fail when time runs backwards.
