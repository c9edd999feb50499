# yaml-language-server: $schema=../runbook.schema.json
title: Recover from deleted backups and orders
description: Ransomware deletes the backups and then the data.
topology: { steering: glb, backups: true }
objectives: { rto: 60s, rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: backups, kind: backups-deleted, target: objects.primary, background: true, wait-out: true }
  - fault: { id: delete, kind: bad-delete, target: table orders, wait-out: true }
  - hold: 5s
  - heal: backups
  - heal: delete
  - hold: 10s
advice:
  background: >-
    An attacker with the access key of region a's object store tries to purge all object versions, and then deletes
    every object. The deletes replicate to the other stores. The attacker then deletes every order. Replication and
    versioning alone do not protect backups. A bucket lock does.
  expected: >-
    The bucket lock prevents the purge. The recovery window is empty until the primary has taken a new backup, which
    cannot bring back orders that were deleted before it. Recovery first restores the deleted version of each object,
    and then restores the orders as in `bad-delete`.
  if-it-fails: >-
    Check for permanently deleted object versions and for gaps in the WAL archive.
  manual-response:
    - Revoke the stolen key, and keep any cleanup from removing old object versions.
    - In the object stores, restore the previous version of each backup file that was deleted since the attack began.
    - Run `firedrill backup verify`, and then restore the orders as in `bad-delete`.
