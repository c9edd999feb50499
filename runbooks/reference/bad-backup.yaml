# yaml-language-server: $schema=../runbook.schema.json
# See bad-backup.md.
title: Lose the primary region while the newest backup is damaged
description: Every copy is corrupt, so the stores cannot repair each other.
topology: { steering: glb, pattern: cold-standby }
objectives: { rto: 60s, rpo: 5s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 5s
  - fault: { id: rot, kind: bad-backup, target: 'objects.*', background: true }
  - hold: 5s
  - fault: { id: outage, kind: power-loss, target: region of primary }
  - wait-for: { event: failover-complete, within: 60s }
  - hold: 10s
  - heal: outage
  - heal: rot
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
