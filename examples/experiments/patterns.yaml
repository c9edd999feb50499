# Copy this file and run it with `firedrill compare FILE`. See docs/reference/experiments.md.
title: Region loss under each disaster recovery pattern
runs: 7
variants:
  - name: cold-standby
    set: { topology.pattern: cold-standby, objectives.rpo: 5s }
    facts: { DR level: 1, commit: async, a standby runs: backups }
  - name: pilot-light-async
    set: { topology.pattern: pilot-light, topology.commit: async, objectives.rpo: 5s }
    facts: { DR level: 2, commit: async, a standby runs: Postgres }
  - name: pilot-light-quorum
    set: { topology.pattern: pilot-light }
    facts: { DR level: 2, commit: quorum, a standby runs: Postgres }
  - name: warm-standby-async
    set: { topology.pattern: warm-standby, topology.standby-capacity: 5/s, topology.commit: async, objectives.rpo: 5s }
    facts: { DR level: 3, commit: async, a standby runs: &small 'everything, for 5 writes/s' }
  - name: warm-standby-quorum
    set: { topology.pattern: warm-standby, topology.standby-capacity: 5/s }
    facts: { DR level: 3, commit: quorum, a standby runs: *small }
  - name: active-passive
    set: { topology.pattern: active-passive }
    facts: { DR level: 3, commit: quorum, a standby runs: everything }
  - name: active-active
    set: { topology.pattern: active-active }
    facts: { DR level: 4, commit: quorum, a standby runs: everything }
tables:
  - title: Time until full service
    runbook: &disaster runbooks/compare/disaster.yaml
    columns: [rto, first-write, rpo]
  - title: Normal operation
    runbook: *disaster
    columns: [write-latency, bytes-per-write, cost]
scatter: { x: rto, y: cost, label: rpo }
notes:
  - 'Assumed: starting or enlarging machines takes 20 s (--set delay=TIME). A real cloud takes minutes'
  - 'Assumed: the cost is the declared CPU and memory, in units of one core with 4 GiB'
  - Only cold standby keeps backups. They switch the WAL segment every 2 s, which would inflate a standby's traffic
