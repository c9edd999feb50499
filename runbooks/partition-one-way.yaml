# yaml-language-server: $schema=./runbook.schema.json
# What region a sends to the other regions vanishes; what they send arrives. See partition-one-way.md.
title: Cut the primary region off, one way only
topology: { regions: [a, b, c], steering: glb, commit: quorum }
objectives: { rto: 10s, rto-first-write: 5s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: deaf, kind: partition, target: 'a -> b,c' }
  - wait-for: { event: failover-complete, within: 45s }
  - hold: 20s
  - heal: deaf
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
