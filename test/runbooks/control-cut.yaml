# yaml-language-server: $schema=../../runbooks/runbook.schema.json
# See control-cut.md.
title: Partition the primary region's control plane
description: The controller is cut off and killed while the app and Postgres keep running.
topology: { steering: glb, commit: quorum }
objectives: { rto: 10s, rto-first-write: 5s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 15s
  - fault: { id: links, kind: partition, target: region home, class: control }
  - fault: { id: controller, kind: container-kill, target: controller.home }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 20s
  - heal: links
  - heal: controller
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
