# yaml-language-server: $schema=../runbook.schema.json
title: Drop a column and restore it
description: A migration drops a column that the app needs.
topology: { steering: glb, backups: true }
objectives: { rto: 30s, rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: migration, kind: bad-deploy, target: table orders, wait-out: true }
  - hold: 5s
  - heal: migration
  - hold: 10s
advice:
  background: >-
    A migration drops a column that the app needs, and the change replicates to all regions. Recovery starts five
    seconds later. Rolling back the app cannot recover the column's values. Health checks miss the problem, because
    both Postgres and the app still respond.
  expected: >-
    Writes and uncached reads fail everywhere. Recovery restores a separate copy of the database to just before the
    migration, adds the column to the live database and backfills it.
  if-it-fails: >-
    Check for orders with a missing value, and whether the app needs a restart to recover.
  manual-response:
    - Stop the deployment. Do not fail over, because the standbys have applied the migration too.
    - Find the time, LSN or transaction ID of the migration.
    - >-
      Run `firedrill backup restore --before TARGET --table orders --dropped-columns`. It locks the table, and also
      brings back the rows that were deleted after the target.
    - Recreate the column's indexes and constraints.
