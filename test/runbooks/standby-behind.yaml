# yaml-language-server: $schema=../../runbooks/runbook.schema.json
# See standby-behind.md.
title: Crash the primary while one standby is behind
description: The up-to-date standby must be promoted.
topology: { steering: glb, commit: quorum }
stacks: { reference: { region-count: 3 } }
objectives: { rto: 10s, rto-first-write: 5s, rpo: 0s, failback-failed: 0 }
load: { rate: 100/s, reads: 0.1 }
method:
  - hold: 10s
  - fault:
      id: behind
      kind: link-degrade
      target: primary -> standby
      class: replication
      bandwidth: 384kbit
      background: true
  - hold: 15s
  - fault: { id: crash, kind: process-crash, target: postgres.primary, process: postgres }
  - wait-for: { event: failover-complete, within: 45s }
  - hold: 15s
  - heal: behind
  - heal: crash
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
