# yaml-language-server: $schema=../runbook.schema.json
# See consumer-failover.md.
title: Lose the region that runs the consumers
description: Three consumer groups resume in another region from asynchronously replicated offsets.
topology: { stack: multi-writer, consumers: true }
load: { workload: counter, rate: 100/s, reads: 0.2 }
method:
  - hold: 5s
  - fault: { id: outage, kind: power-loss, target: region of primary }
  - hold: 10s
  - heal: outage
  - wait-for: { event: resynced }
  - hold: 7s
