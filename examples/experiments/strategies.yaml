# Copy this file and run it with `firedrill compare FILE`. See docs/reference/experiments.md.
title: Latency, availability and anomalies of each write strategy
# Each key receives the same rate in every variant, so that conflicts are comparable.
set: { load.rate: 60/s, load.keys: 120 }
variants:
  - name: region-pinned
    set: { topology.pattern: active-active, load.rate: 45/s, load.keys: 90 }
    write-path: &quorum { coordinator: nearest, quorum-rounds: 1 }
    note: Each area uses only the data set of its own region, which commits to a quorum
  - name: lww
    topology: multi-writer
    set: { load.workload: register, topology.batch-interval: 20ms }
    write-path: &local { coordinator: nearest, quorum-rounds: 0 }
    note: &returns Unreplicated writes survive only because the region returns with its disks
  - name: crdt-counter
    topology: multi-writer
    set: { load.workload: counter, topology.batch-interval: 20ms }
    write-path: *local
    note: *returns
  - name: crdt-or-set
    topology: multi-writer
    set: { load.workload: or-set, topology.batch-interval: 20ms }
    write-path: *local
    note: *returns
  - name: quorum-postgres
    write-path: &leader { coordinator: leader, quorum-rounds: 1 }
  - name: etcd
    topology: examples/etcd/topology.yaml
    # The other variants have no objectives either.
    set: { topology.objectives: {} }
    write-path: *leader
  - name: cassandra-local-one
    topology: examples/cassandra/topology.yaml
    # A replica that missed both a write and its hint differs until a repair.
    set: { load.consistency: LOCAL_ONE, objectives.anomalies: &repair { diverged-keys: 10000 } }
    write-path: *local
    note: *returns
  - name: cassandra-quorum
    topology: examples/cassandra/topology.yaml
    set: { load.consistency: QUORUM, objectives.anomalies: *repair }
    write-path: *quorum
  - name: cassandra-serial
    topology: examples/cassandra/topology.yaml
    set:
      load.consistency: SERIAL
      load.rate: 30/s
      load.keys: 60
      # Contended Paxos rounds time out even without a fault.
      steady-state-hypothesis: { success-rate: '>= 80%', p99: '<= 2500ms' }
    write-path: { coordinator: nearest, quorum-rounds: 2 }
    note: Its final reads use SERIAL, so they cannot find diverged keys
tables:
  - title: Healthy
    runbook: &partition runbooks/compare/minority-partition.yaml
    columns: [write-latency-1, write-latency-2, write-latency-3, write-minimum]
  - title: Availability in a partition of 30 s
    runbook: *partition
    columns: [minority-writes, minority-reads, majority-writes, majority-reads]
  - title: Consistency observed in that partition, which is not a guarantee
    runbook: *partition
    columns: [anomalies, lost-updates, stale-reads, convergence, linearizable]
  - title: Loss of the leader's or home region
    runbook: runbooks/compare/region-outage.yaml
    columns: [others-rto, near-rto, lost-writes, rpo, diverged-keys]
scatter: { x: write-latency, y: anomalies }
