# yaml-language-server: $schema=../runbook.schema.json
# See redis-hang.md.
title: Hang the primary region's Redis
description: Redis accepts connections but never responds.
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.7 }
method:
  - hold: 15s
  - fault: { id: silence, kind: redis-hang, target: redis.primary }
  - hold: 20s
    expect: { failed: 0 }
  - heal: silence
  - wait-for: { event: resynced, within: 120s }
  - hold: 10s
