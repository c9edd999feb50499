# yaml-language-server: $schema=../runbook.schema.json
# See region-loss.md.
title: Lose the primary region
description: The primary region loses network and power at the same time.
tags: [any-stack]
objectives: { from-topology: true }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 2s
  - fault: { id: outage, kind: power-loss, target: region of primary }
  - wait-for: { event: failover-complete }
    optional: true
  - wait-for: { event: steady }
  - { hold: 7s, until: recovered }
  - heal: outage
  - wait-for: { event: resynced }
  - action: failback
    optional: true
