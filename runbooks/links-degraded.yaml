# yaml-language-server: $schema=./runbook.schema.json
# Jitter, packet loss and low bandwidth must not cause a failover. See links-degraded.md.
title: Degrade the WAN links
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 10s
  - fault: { id: jitter, kind: link-degrade, target: all, jitter: 0.3, loss: 0.005, reorder: 0.01 }
  - hold: 20s
  - heal: jitter
  - fault: { id: narrow, kind: link-degrade, target: 'a <-> b', delay: 150ms, bandwidth: 2Mbit, background: true }
  - hold: 20s
  - heal: narrow
  - wait-for: { event: steady, within: 30s }
  - hold: 10s
