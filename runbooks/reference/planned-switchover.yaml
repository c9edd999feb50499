# yaml-language-server: $schema=../runbook.schema.json
# See planned-switchover.md.
title: Switch over to another region and back
description: An operator moves the primary to a standby and back under load.
topology: { steering: glb }
objectives: { rpo: 0s, longest-gap: 1s, failback-gap: 1s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 15s
  - action: { kind: switchover, to: standby }
  - hold: 15s
  - wait-for: { event: resynced, within: 60s }
  - action: failback
  - hold: 10s
