# yaml-language-server: $schema=./runbook.schema.json
# Region a and client area na are partitioned from all other sites. See partition-groups.md.
title: Split the world in two
topology: { regions: [a, b, c], steering: glb, commit: quorum }
objectives: { rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: split, kind: partition, target: 'a,na|b,c,eu,ap' }
  - wait-for: { event: failover-complete, within: 45s }
  - hold: 20s
  - heal: split
  - wait-for: { event: steady, within: 60s }
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
