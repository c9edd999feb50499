# yaml-language-server: $schema=./runbook.schema.json
# A partial partition must not cause a failover. See partition-bridge.md.
title: Partition two regions that both still reach the third
topology: { regions: [a, b, c], steering: glb, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: bridge, kind: partition, target: bridge b }
  - hold: 30s
    expect: { failed: 0 }
  - heal: bridge
  - wait-for: { event: steady, within: 60s }
  - hold: 10s
