# yaml-language-server: $schema=../runbook.schema.json
# See bgp-crash.md.
title: Kill the BGP process of a region
description: The sessions close, so edge routers move their routes without waiting for a timer.
tags: [steering]
topology: { stack: multi-writer, steering: anycast }
objectives: { rto: 5s, rpo: 0s }
load: { rate: 60/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - hold: 3s
  - fault: { id: crash, kind: process-crash, target: router.home, process: bird }
  - hold: 8s
  - heal: crash
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
  - hold: 4s
