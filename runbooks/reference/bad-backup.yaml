# yaml-language-server: $schema=../runbook.schema.json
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
advice:
  background: >-
    In a cold standby, the newest backup is corrupted in every region. Then region a loses power. A corrupt backup
    costs time but no extra data, provided that an older backup and its WAL are retained.
  expected: >-
    Each store detects the corruption within seconds, but finds no intact copy to repair it from. Another region
    starts and restores the newest intact backup and the WAL after it. The report names both backups. As in any cold
    standby, the last writes before the outage are lost.
  if-it-fails: >-
    Check whether the corrupt backup was used, or whether no region took over despite an intact older backup.
  manual-response:
    - Run `firedrill backup verify` to find the newest intact backup.
    - Keep that backup and all WAL after it, because the restore needs both.
    - As soon as a primary runs, replace the damaged backup with `firedrill backup take --full`.
