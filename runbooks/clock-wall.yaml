# yaml-language-server: $schema=./runbook.schema.json
# See clock-wall.md.
title: Order writes by skewed wall clocks
description: An earlier write beats a later one, even if the later writer has seen it.
topology: { stack: multi-writer, clock: wall }
objectives:
  anomalies: { earlier-write-won: '>= 1', causal-order-violated: '>= 1' }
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
