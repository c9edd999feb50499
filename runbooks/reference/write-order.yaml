# yaml-language-server: $schema=../runbook.schema.json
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
advice:
  background: >-
    Clients in all areas overwrite the same keys of the multi-writer stack. The clock of region a is 1 s ahead, and
    the others are 1 s behind. The replication links from a have a delay of 300 ms. Commit wait preserves the real-time
    order of writes at the cost of latency, and only if the stated bound on the clock error is true.
  expected: >-
    With the default, `truetime`, every clock is within the stated bound of 1 s. Each write waits for at least twice
    the bound before it is acknowledged, so any later write gets a higher timestamp and `earlier-write-won` is 0.
    Concurrent writes still conflict, and reads can be stale if replication takes longer than the wait.
  if-it-fails: >-
    The report shows a timeline for each kind of anomaly.
  variations: >-
    `--set bound=50ms` states a bound that is too small, so writes are faster, earlier writes win, and the drill
    fails. `--set clock=NAME` selects another clock. With `wall`, a write in region a beats later writes, even in
    regions that have already received it. `hlc` and `lamport` preserve causal order under any skew, but a write that
    is still in transit can beat a later one. `vector` keeps all concurrent writes as siblings, which the app must
    resolve. To assert a clock's own behavior, change the objective, as in `--set 'objectives.anomalies={
    lost-updates: 0, siblings: ">= 1" }'`. Add `--recreate` if a world with other clock settings is running.
  manual-response:
    - Do not fail over. Find the region whose clock is wrong, and drain it before you correct the clock.
    - >-
      A write with a timestamp in the future can beat later writes until that time has passed. Repair the affected
      keys only afterwards. In a drill, the report's conflict table lists them.
