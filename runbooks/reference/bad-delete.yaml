# yaml-language-server: $schema=../runbook.schema.json
title: Delete all orders and restore them
description: A DELETE without WHERE replicates to every region.
topology: { steering: glb, backups: true }
objectives: { rto: 30s, rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: delete, kind: bad-delete, target: table orders, wait-out: true }
  - hold: 5s
  - heal: delete
  - hold: 10s
advice:
  background: >-
    Someone deletes every order, and the delete replicates to all regions. Recovery starts five seconds later. A
    standby is not a backup. The RTO is the detection time plus the restore time. The heal step reports how many
    orders were deleted and restored.
  expected: >-
    Reads of earlier orders fail unless they are cached. Writes continue. Recovery restores a separate copy of the
    database to just before the delete, and inserts the missing orders into the live database. Writes acknowledged
    after the delete are preserved.
  if-it-fails: >-
    Check for orders that are still missing or were overwritten, and that the archive covers the time just before the
    delete.
  manual-response:
    - Do not fail over, because the standbys have applied the delete too.
    - Find the time, LSN or transaction ID of the delete.
    - >-
      Run `firedrill backup restore --before TARGET --table orders`. It overwrites no row, but it also brings back the
      rows of that table that were deleted on purpose after the target.
