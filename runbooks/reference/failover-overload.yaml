# yaml-language-server: $schema=../runbook.schema.json
# See failover-overload.md.
title: Overload the surviving regions
description: Expected to fail. The failover overloads one region after another.
tags: [steering, expected-to-fail]
parameters:
  capacity:
    default: 28/s
    description: The requests that each region can serve. The drill passes with 60/s.
topology:
  stack: multi-writer
  steering: glb
  capacity: '${capacity}'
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
