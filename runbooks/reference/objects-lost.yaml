# yaml-language-server: $schema=../runbook.schema.json
# See objects-lost.md.
title: Lose the primary region and its object store while replication is behind
description: The orders survive, but unreplicated attachments are lost.
topology: { steering: glb, commit: quorum, attachments: true }
objectives: { rto: 10s, rpo: 15s }
load: { rate: 12/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 2s' }
method:
  - hold: 8s
  - fault: { id: cut, kind: partition, target: region home, clients: stay, class: objects, background: true }
  - hold: 5s
  - fault: { id: burnt, kind: disk-loss, target: objects.home }
  - fault: { id: outage, kind: power-loss, target: region home }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 8s
  - heal: cut
  - heal: outage
  - heal: burnt
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 8s
