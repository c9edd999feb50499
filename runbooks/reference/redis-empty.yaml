# yaml-language-server: $schema=../runbook.schema.json
# See redis-empty.md.
title: Empty the primary region's Redis
description: The cache goes cold under full load.
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.7 }
method:
  - hold: 15s
  - fault: { id: memory, kind: redis-empty, target: redis.primary }
  - hold: 15s
    expect: { failed: 0 }
  - heal: memory
  - hold: 10s
