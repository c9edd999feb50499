# yaml-language-server: $schema=../runbook.schema.json
# See provisioner-down.md.
title: Lose the primary region while the provisioner is down
description: No region can be started or scaled up during the failover.
topology: { steering: glb }
objectives: { rto: 8s, rpo: 0s, failback-failed: 0 }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: cloud, kind: provisioner-down, target: provisioner, background: true, wait-out: true }
  - fault: { id: outage, kind: power-loss, target: region of primary }
  - wait-for: { event: suspected, within: 30s }
  - hold: 15s
  - heal: cloud
  - wait-for: { event: write-acked, within: 60s }
  - hold: 15s
  - heal: outage
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
