# yaml-language-server: $schema=./runbook.schema.json
# See failover-overload-fixed.md.
title: Fail over with enough headroom
description: Each region has the capacity for the traffic of a failed one.
tags: [steering]
topology:
  stack: multi-writer
  steering: glb
  capacity: 60/s
objectives: { rto: 8s, rpo: 0s }
# Probe writes would use up the capacity that this drill is about.
load: { rate: 60/s, reads: 0.5, probe-writes: false }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - hold: 3s
  - fault: { id: outage, kind: partition, target: region of primary }
  - hold: 22s
  - heal: outage
  - hold: 10s
