# yaml-language-server: $schema=../runbook.schema.json
title: Cut the power of all regions at once
description: Replication cannot help, so only the writes that were synced to a disk survive.
topology: { disks: 1GiB }
objectives: { rto: 120s, rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: blackout, kind: power-loss, target: all regions, wait-out: true }
  - hold: 2s
  - heal: blackout
  - wait-for: { event: steady, within: 150s }
  - wait-for: { event: resynced }
  - hold: 10s
  - wait-for: { event: steady }
advice:
  background: >-
    Every region loses power at the same instant, and its real disks lose all data that was not synced. The power
    returns a few seconds later. Replication hides a missing `fsync` for as long as one copy stays in memory. This
    drill removes all such copies, and also tests a cold start. The objectives count from the return of the power.
    Your topology's `rto` limits a failover, so with several regions its `region-return` applies instead.
  expected: >-
    All servers recover from their disks without help and agree on one primary. No acknowledged write is lost.
  if-it-fails: >-
    A missed `rpo` means that writes were acknowledged before they were synced, or that a lagging replica became the
    primary. Check settings such as `fsync`, `appendfsync` and `innodb_flush_log_at_trx_commit`. If a server does not
    start, read its log in the report.
  variations: >-
    Use `--set objectives.rpo=2s` for a store that syncs once per second by design.
  manual-response:
    - Find the servers that have not returned, and copy a damaged data folder before you repair it.
    - >-
      Compare the members' replication positions before any of them accepts writes. A replica that follows a primary
      with less data discards its own.
    - >-
      Make the member with the newest data the only primary. If a member is still down, wait for it or accept the loss
      of the writes that only it has, and keep it from returning as a primary.
