# yaml-language-server: $schema=./runbook.schema.json
# The leader is paused and later resumes with outdated state. See controller-freeze.md.
title: Freeze the leading controller
topology: { steering: glb, commit: quorum }
objectives: { rto: 10s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: frozen, kind: container-pause, target: controller.a }
  - wait-for: { event: failover-complete, within: 45s }
  - hold: 15s
  - heal: frozen
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
