# Run this with `firedrill compare FILE`. See docs/reference/experiments.md.
title: Latency, availability and anomalies of Cassandra's consistency levels
topology: topology.yaml
# Each key receives the same rate in every variant, so that conflicts are comparable.
set: { load.rate: 30/s, load.keys: 60 }
variants:
  - name: local-one
    # A replica that missed both a write and its hint differs until a repair.
    set: { load.consistency: LOCAL_ONE, objectives.anomalies: &repair { diverged-keys: 10000 } }
  - name: quorum
    set: { load.consistency: QUORUM, objectives.anomalies: *repair }
  - name: serial
    set:
      load.consistency: SERIAL
      # Contended Paxos rounds time out even without a fault.
      steady-state-hypothesis: { success-rate: '>= 80%', p99: '<= 2500ms' }
    note: Its final reads use SERIAL, so they cannot find diverged keys
tables:
  - runbook: runbooks/compare/minority-partition.yaml
    columns: [write-latency, minority-writes, anomalies, linearizable]
