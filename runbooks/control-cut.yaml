# yaml-language-server: $schema=./runbook.schema.json
# The controller is cut off and killed while the app and Postgres keep running. See control-cut.md.
title: Partition the primary region's control plane
topology: { steering: glb, commit: quorum }
objectives: { rto: 10s, rto-first-write: 5s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 500ms' }
method:
  - hold: 15s
  - fault: { id: links, kind: partition, target: region a, class: control }
  - fault: { id: controller, kind: container-kill, target: controller.a }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 20s
  - heal: links
  - heal: controller
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
