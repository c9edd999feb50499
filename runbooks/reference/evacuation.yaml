# yaml-language-server: $schema=../runbook.schema.json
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
advice:
  background: >-
    The load rises from 30 to 90 requests per second. An operator moves 10 %, 50 % and 100 % of the home region's
    traffic elsewhere, and then moves it back. On the reference stack only reads move, so prefer `--topology
    multi-writer` or your own stack. Small stages reveal a lack of capacity while the move is still easy to undo.
  expected: >-
    No request fails. The report plots each region's percentage of the traffic: it changes in steps under a load
    balancer, and over one TTL under DNS.
  if-it-fails: >-
    Find the first stage with failures, and check the latency of the region that received the traffic.
  variations: >-
    With `--topology multi-writer`, add `--set topology.steering=dns` to steer by DNS, or `--set
    topology.capacity=40/s` to give the receiving region too little capacity. Plain anycast cannot move a percentage
    of the traffic.
  manual-response:
    - Before each stage, check the errors and latency of the receiving region.
    - >-
      If the region has a database's primary, move that with a planned switchover. Moving the traffic does not move
      it.
    - Before you stop the region, verify that its traffic has ended. Some clients ignore the TTL.
