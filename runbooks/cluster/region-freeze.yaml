# yaml-language-server: $schema=../runbook.schema.json
# See region-freeze.md.
title: Freeze the primary region
description: All containers of the primary region are paused with their sockets open.
tags: [any-stack]
objectives: { from-topology: true }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 2s
  - fault: { id: frozen, kind: region-freeze, target: region of primary }
  - wait-for: { event: failover-complete }
    optional: true
  - wait-for: { event: steady }
  - hold: 20s
  - heal: frozen
  - wait-for: { event: resynced }
  - action: failback
    optional: true
