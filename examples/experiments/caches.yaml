# Copy this file and run it with `firedrill compare FILE`. See docs/reference/experiments.md.
title: Stale reads and read latency of each cache mode
topology: multi-writer
set: { topology.cache-ttl: 5s, topology.batch-interval: 20ms, load.rate: 90/s, load.reads: 0.9, load.keys: 16 }
variants:
  - { name: ttl, set: { topology.cache: ttl } }
  - { name: invalidate, set: { topology.cache: invalidate } }
  - { name: hierarchical, set: { topology.cache: hierarchical } }
tables:
  - title: Healthy
    runbook: runbooks/compare/no-fault.yaml
    columns: [stale-reads, stale-age, stale-age-max, read-latency-1, read-latency-2, read-latency-3]
  - title: Replication to and from the home region delayed by 500 ms
    runbook: runbooks/compare/delayed-replication.yaml
    columns: [stale-reads, stale-age, stale-age-max]
  - title: Loss and return of the home region
    runbook: runbooks/compare/region-outage.yaml
    columns: [stale-reads, stale-age, stale-age-max]
notes: [Cache entries expire after 5 s]
