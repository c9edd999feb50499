# yaml-language-server: $schema=../runbook.schema.json
# See database-failover.md.
title: Break each dependency in turn
description: The app meets a failover of its database in several ways, and must recover from each without a restart.
parameters:
  downtime: { default: 5s, description: How long the database is unavailable. }
  long-downtime: { default: 30s, description: The downtime of long-outage. A provider replaces this default. }
objectives: { app-recovery: 10s }
load: { rate: 40/s, reads: 0.5 }
cases: built-in
