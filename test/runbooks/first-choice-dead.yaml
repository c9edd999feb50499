# yaml-language-server: $schema=../../runbooks/runbook.schema.json
# See first-choice-dead.md.
title: Lose the primary region while the preferred standby is down
description: The next region in failover-region takes over.
topology:
  regions: [a, b, c, d, e]
  areas: { na: a, eu: b, ap: c }
  failover-region: [e, d, c]
objectives: { rto: 8s, rpo: 0s }
load: { rate: 20/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99.9%', p99: '<= 1s' }
method:
  - hold: 10s
  - fault: { id: first, kind: power-loss, target: region e, background: true }
  - hold: 5s
  - fault: { id: outage, kind: power-loss, target: region a }
  - wait-for: { event: failover-complete, within: 30s }
  - hold: 10s
  - heal: outage
  - heal: first
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
