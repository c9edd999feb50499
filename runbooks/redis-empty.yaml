# yaml-language-server: $schema=./runbook.schema.json
# The cache goes cold under full load. See redis-empty.md.
title: Empty the primary region's Redis
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.7 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 15s
  - fault: { id: memory, kind: redis-empty, target: redis.a }
  - hold: 15s
    expect: { failed: 0 }
  - heal: memory
  - hold: 10s
