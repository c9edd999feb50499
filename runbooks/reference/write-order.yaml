# yaml-language-server: $schema=../runbook.schema.json
# See write-order.md.
title: Order writes while the clocks are skewed
description: Checks that an earlier write never beats a later one. Commit wait passes; wall and logical clocks fail.
parameters:
  clock:
    default: truetime
    one-of: [wall, hlc, lamport, vector, truetime]
    description: The clock that orders the writes.
  bound:
    default: 1s
    description: For truetime, the stated bound on each clock's error. The real error is 1s, so 50ms fails.
topology: { stack: multi-writer, clock: '${clock}', clock-error: '${bound}' }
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
