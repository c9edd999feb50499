# yaml-language-server: $schema=../runbook.schema.json
# See slow-scale-up.md.
title: Lose the primary region and wait for a warm standby to scale up
description: The standby reaches full capacity 10 s after it takes over.
parameters:
  delay:
    default: 10s
    description: How long the cloud needs to scale a region up
  rto:
    default: 40s
    description: RTO objective; must exceed the delay
  patience:
    default: 60s
    description: Timeout for service to recover; must exceed the objective
topology: { steering: glb, pattern: warm-standby }
objectives: { rto: '${rto}', rpo: 0s }
load: { rate: 60/s, reads: 0.2 }
method:
  - hold: 10s
  - fault: { id: slow, kind: no-capacity, target: provisioner, delay: '${delay}', background: true }
  - fault: { id: outage, kind: power-loss, target: region of primary }
  - wait-for: { event: failover-complete, within: 30s }
  - wait-for: { event: steady, within: '${patience}' }
  - hold: 15s
  - heal: slow
  - heal: outage
  - wait-for: { event: resynced, within: 120s }
