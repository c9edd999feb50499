# yaml-language-server: $schema=./runbook.schema.json
# An operator moves the primary to b and back under load. See planned-switchover.md.
title: Switch over to another region and back
topology: { steering: glb }
objectives: { rpo: 0s, longest-gap: 1s, failback-gap: 1s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 15s
  - action: { kind: switchover, to: b }
  - hold: 15s
  - wait-for: { event: resynced, within: 60s }
  - action: failback
  - hold: 10s
