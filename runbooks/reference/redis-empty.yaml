# yaml-language-server: $schema=../runbook.schema.json
title: Empty the primary region's Redis
description: The cache goes cold under full load.
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.7 }
method:
  - hold: 15s
  - fault: { id: memory, kind: disk-loss, target: redis.primary }
  - hold: 5s
    expect: { failed: 0 }
  - heal: memory
  - hold: 15s
    expect: { failed: 0 }
advice:
  background: >-
    Redis in region a is killed, and restarts without its keys. The drill verifies that Postgres can handle the reads
    without it, and that every projection is rebuilt with each acknowledged order exactly once.
  expected: >-
    Reads use the local Postgres until the cache is warm. The region's consumer finds that its offset is gone and
    replays Kafka from the beginning. The offset, the applied event IDs and their effects are lost together, so no
    event is applied twice.
  if-it-fails: >-
    Failures or a high p99 mean that Postgres lacks read capacity. Missing orders mean that the consumer did not
    replay (`firedrill logs gate.a`). Duplicates mean that an event's effect survived without its ID.
  manual-response:
    - No action is needed if Postgres handles the reads. Otherwise, shed load at the load balancers first.
    - >-
      Do not copy another region's Redis: its offset refers to a different Kafka log.
