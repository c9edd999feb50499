# yaml-language-server: $schema=../runbook.schema.json
# See objects-behind.md.
title: Lose the primary region while object replication is behind
description: Unreplicated attachments are unavailable until the region recovers.
topology: { steering: glb, commit: quorum, attachments: true }
objectives: { rto: 10s, rpo: 0s }
load: { rate: 12/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 2s' }
method:
  - hold: 8s
  - fault: { id: cut, kind: partition, target: region of primary, clients: stay, class: objects, background: true }
  - hold: 5s
  - fault: { id: outage, kind: power-loss, target: region of primary }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 8s
  - heal: cut
  - heal: outage
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 8s
