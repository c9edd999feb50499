# Copy this file and run it with `firedrill compare FILE`. See docs/reference/experiments.md.
title: Latency, availability and anomalies of each write strategy
runs: 3
# Each key receives the same rate in every variant, so that conflicts are comparable.
set: { load.rate: 30/s, load.keys: 60, cut: 15s }
vary: { topology.links: [10ms, 40ms, 75ms] }
variants:
  - name: last-writer-wins
    topology: multi-writer
    set: { topology.batch-interval: 20ms }
    write-path: &local { coordinator: nearest, quorum-rounds: 0 }
  - name: crdt-counter
    topology: multi-writer
    set: { load.workload: counter, topology.batch-interval: 20ms }
    write-path: *local
  - name: region-pinned
    set: { topology.pattern: active-active }
    write-path: { coordinator: nearest, quorum-rounds: 1 }
    note: Each area uses only the data set of its own region, which commits to a quorum
  - name: consensus-etcd
    topology: examples/etcd/topology.yaml
    # The other variants have no objectives either.
    set: { topology.objectives: {} }
    write-path: { coordinator: leader, quorum-rounds: 1 }
tables:
  - title: Before the fault
    runbook: &partition runbooks/compare/minority-partition.yaml
    columns: [write-latency, write-minimum, round-trip]
  - title: Availability during the fault
    runbook: *partition
    columns: [minority-writes, minority-reads, majority-writes]
  - title: Consistency observed, which is not a guarantee
    runbook: *partition
    columns: [lost-updates, stale-reads, linearizable]
scatter: { x: round-trip, y: write-latency }
