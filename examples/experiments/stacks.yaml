# Copy this file and run it with `firedrill compare FILE`. See docs/reference/experiments.md.
title: One drill on several stacks
runs: 3
variants:
  - { name: reference, topology: standard }
  - { name: etcd, topology: examples/etcd/topology.yaml }
  - { name: sentinel, topology: examples/sentinel/default.yaml }
  - { name: patroni, topology: examples/patroni/fast.yaml }
tables:
  - runbook: region-loss
    columns: [rto, first-write, lost-writes, rpo, split-brain, write-latency, round-trip]
scatter: { x: fault-rto, y: write-latency, label: rpo }
