# yaml-language-server: $schema=../runbook.schema.json
# See evacuation.md.
title: Evacuate a region in stages
description: Move 10 %, 50 % and then all of the traffic while the load rises.
tags: [steering]
parameters:
  stage: { default: 35s, description: The duration of each stage. With DNS it must exceed the TTL }
objectives: { rpo: 0s }
load: { rate: 90/s, reads: 0.5, ramp: { from: 30/s, over: 2m } }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - hold: 5s
  - shift-traffic: { from: region of primary, percent: 10 }
  - hold: ${stage}
    expect: { failed: 0 }
  - shift-traffic: { from: region of primary, percent: 50 }
  - hold: ${stage}
    expect: { failed: 0 }
  - shift-traffic: { from: region of primary, percent: 100 }
  - hold: ${stage}
    expect: { failed: 0 }
  - shift-traffic: { from: region of primary, percent: 0 }
  - hold: ${stage}
    expect: { failed: 0 }
