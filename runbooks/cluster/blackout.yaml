# yaml-language-server: $schema=../runbook.schema.json
# See blackout.md.
title: Cut the power of all regions at once
description: Replication cannot help, so only the writes that were synced to a disk survive.
tags: [any-stack]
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
