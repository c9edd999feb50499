# yaml-language-server: $schema=./runbook.schema.json
# The links repeatedly go down for 1 s and up for 4 s. See links-flapping.md.
title: Flap the primary region's links
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: flapping, kind: partition, target: region a, flap: { down: 1s, up: 4s } }
  - hold: 40s
  - heal: flapping
  - wait-for: { event: steady, within: 60s }
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
