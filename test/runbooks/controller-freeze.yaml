# yaml-language-server: $schema=../../runbooks/runbook.schema.json
# See controller-freeze.md.
title: Freeze the leading controller
description: The leader is paused and later resumes with outdated state.
topology: { steering: glb, commit: quorum }
objectives: { rto: 10s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: frozen, kind: container-pause, target: controller.primary }
  - wait-for: { event: failover-complete, within: 45s }
  - hold: 15s
  - heal: frozen
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
