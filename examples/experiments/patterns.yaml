# Copy this file and run it with `firedrill compare FILE`. See docs/reference/experiments.md.
title: Region loss under each disaster recovery pattern
runs: 3
# At higher rates, active-active builds a backlog on two cores.
set: { load.rate: 20/s, objectives: { rpo: 0s } }
variants:
  - name: cold-standby
    set:
      topology.pattern: cold-standby
      objectives: { rpo: 5s }
      method[0].hold: 10s
      method[2].wait-for.within: 120s
    facts: { DR level: 1, typical RTO: hours to days, typical RPO: minutes to hours, provisioner: yes, commit: async }
  - name: pilot-light
    set: { topology.pattern: pilot-light, topology.backups: true }
    facts: { DR level: 2, typical RTO: tens of minutes, typical RPO: minutes, provisioner: yes, commit: quorum }
  - name: warm-standby
    set: { topology.pattern: warm-standby, topology.backups: true }
    facts: { DR level: 3, typical RTO: minutes, typical RPO: seconds, provisioner: yes, commit: quorum }
  - name: active-passive
    set: { topology.pattern: active-passive, topology.backups: true }
    facts: { DR level: 3, typical RTO: seconds to a minute, typical RPO: seconds, provisioner: no, commit: quorum }
  - name: active-active
    set: { topology.pattern: active-active, topology.backups: true }
    facts: { DR level: 4, typical RTO: about 0, typical RPO: about 0, provisioner: no, commit: quorum }
  - name: multi-writer
    topology: multi-writer
    facts: { DR level: 4, typical RTO: about 0, typical RPO: seconds, provisioner: no, commit: local }
    note: Its RPO depends on the region returning, concurrent writes conflict, and its simpler app costs less
tables:
  - title: Recovery
    runbook: region-loss
    columns: [fault-rto, first-write, other-outage, cpu-wait]
  - title: Data loss
    runbook: region-loss
    columns: [rpo, lost-writes, failed-elsewhere]
  - title: Reserved capacity, in units of one core with 4 GiB
    runbook: region-loss
    columns: [cost, standby-cost, standby-memory, standby-cpus]
scatter: { x: fault-rto, y: cost }
notes:
  - Cold standby needs backups, so the other patterns keep them too, except multi-writer
  - Here containers start in seconds and the data is small. Real machines and data take minutes to hours
