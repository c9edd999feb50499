# yaml-language-server: $schema=./runbook.schema.json
# Regions a and c lose each other; both still reach b. Nothing may move. See partition-bridge.md.
title: Let only the middle region reach both others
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
