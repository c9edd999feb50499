# yaml-language-server: $schema=./runbook.schema.json
# See clock-vector.md.
title: Detect concurrent writes with vector clocks
description: Concurrent writes are kept as siblings, so no update is lost.
topology: { stack: multi-writer, clock: vector }
objectives:
  anomalies: { lost-updates: 0, siblings: '>= 1' }
load: { workload: register, rate: 60/s, reads: 0.5 }
method:
  - fault:
      { id: lag, kind: link-degrade, target: primary -> others, class: replication, delay: 300ms, background: true }
  - fault: { id: ahead, kind: clock-skew, target: app.home, by: +1s, background: true }
  - fault: { id: behind, kind: clock-skew, target: app.others, by: -1s, background: true }
  - hold: 12s
  - heal: behind
  - heal: ahead
  - heal: lag
