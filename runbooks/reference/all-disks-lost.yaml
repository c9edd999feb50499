# yaml-language-server: $schema=../runbook.schema.json
title: Lose the disks of all databases
description: No node is promoted until an operator accepts the data loss.
topology: { steering: glb, commit: quorum }
objectives: { lost-writes: '>= 1' }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: disks, kind: disk-loss, target: 'postgres.*', wait-out: true }
  - hold: 5s
  - heal: disks
  - hold: 5s
  - action: { kind: failover, accept-data-loss: true }
  - wait-for: { event: resynced, within: 120s }
  - hold: 10s
advice:
  background: >-
    Postgres fails in every region and restarts with an empty disk. An operator then forces a failover and accepts the
    data loss. The controllers never promote an empty database automatically. Data loss is intended here: the
    `lost-writes` objective requires at least one lost write.
  expected: >-
    Writes stop. All three nodes respond, but none is promoted, because none can prove that it has the acknowledged
    writes. The controllers report the lost disks. After the operator's command, service resumes in a new epoch with
    an empty database. The report lists every earlier order as lost. With `--set topology.backups=true`, the same
    command restores the latest archived point instead, and only the last seconds are lost.
  if-it-fails: >-
    If writes resume before the command, an empty node was promoted automatically. If no loss is reported, the final
    reads did not query the new primary.
  manual-response:
    - >-
      Search for disks and snapshots first, because accepting the loss is irreversible. `firedrill status` shows how
      far the backups reach.
    - Record who accepts the loss, and which data it covers.
    - Start every Postgres node, because one of them may still have newer data.
    - >-
      Run `firedrill failover --accept-data-loss`. It restores the latest archived point and promotes that node, so
      all later writes are lost. Without a backup, it starts an empty database. If it fails or is interrupted, run it
      again.
