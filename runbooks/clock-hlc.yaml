# yaml-language-server: $schema=./runbook.schema.json
# See clock-hlc.md.
title: Order writes by hybrid logical clocks
description: A write always beats the writes that its region has seen, but can still lose to an earlier, unseen one.
topology: { stack: multi-writer, clock: hlc }
objectives:
  anomalies: { causal-order-violated: 0, earlier-write-won: '>= 1' }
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
