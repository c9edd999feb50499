# yaml-language-server: $schema=../runbook.schema.json
# See archive-behind.md.
title: Lose the primary region while the archive is behind
description: Object replication stops, and then the primary region fails.
topology: { steering: glb, pattern: cold-standby, max-loss: 30s }
objectives: { rto: 60s, rpo: 30s, lost-writes: '>= 100' }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 5s
  - fault: { id: cut, kind: partition, target: region of primary, clients: stay, class: objects, background: true }
  - hold: 10s
  - fault: { id: outage, kind: power-loss, target: region of primary }
  - wait-for: { event: failover-complete, within: 60s }
  - hold: 10s
  - heal: cut
  - heal: outage
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
