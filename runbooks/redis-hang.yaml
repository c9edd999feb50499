# yaml-language-server: $schema=./runbook.schema.json
# Redis accepts connections but never responds. See redis-hang.md.
title: Hang the primary region's Redis
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.7 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 15s
  - fault: { id: silence, kind: redis-hang, target: redis.a }
  - hold: 20s
    expect: { failed: 0 }
  - heal: silence
  - wait-for: { event: resynced, within: 120s }
  - hold: 10s
