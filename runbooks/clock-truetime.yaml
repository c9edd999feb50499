# yaml-language-server: $schema=./runbook.schema.json
# See clock-truetime.md.
title: Order writes in real time with commit wait
description: An earlier write never wins while the clocks stay within the stated bound, but every write waits.
parameters:
  bound:
    default: 1s
    description: The stated bound on each clock's error. The real error is 1s, so 50ms fails.
topology: { stack: multi-writer, clock: truetime, clock-error: '${bound}' }
objectives:
  anomalies: { earlier-write-won: 0, causal-order-violated: 0 }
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
