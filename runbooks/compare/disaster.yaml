# yaml-language-server: $schema=../runbook.schema.json
# See docs/reference/experiments.md.
title: Lose the primary region permanently, in a cloud that is slow to provision
parameters:
  delay: { default: 20s, description: The time that the cloud needs to start or enlarge machines }
  patience: { default: 2m, description: The time limit for recovery; must exceed the delay }
objectives: { rpo: 0s }
# At higher rates, active-active builds a backlog on two cores.
load: { rate: 20/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: provisioning, kind: no-capacity, target: provisioner, delay: '${delay}', background: true }
  - fault: { id: outage, kind: power-loss, target: region of primary, permanent: true }
  - wait-for: { event: failover-complete, within: '${patience}' }
  - wait-for: { event: steady, within: '${patience}' }
  - hold: 7s
