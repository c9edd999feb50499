# yaml-language-server: $schema=../runbook.schema.json
title: Return traffic to a flapping region
description: Expected to fail. Traffic returns to the region just before each new failure.
tags: [steering, expected-to-fail]
parameters:
  hold-down:
    default: 0s
    description: How long a region must be healthy before it receives traffic again. The drill passes with 10s.
topology:
  stack: multi-writer
  steering: { mode: glb, health-check: { hold-down: '${hold-down}' } }
objectives: { rto: 8s, rpo: 0s }
load: { rate: 45/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - hold: 3s
  - fault: { id: flapping, kind: partition, target: region of primary, flap: { down: 4s, up: 5s } }
  - hold: 22s
  - heal: flapping
  - wait-for: { event: resynced }
  - wait-for: { event: steady, within: 60s }
  - hold: 3s
advice:
  background: >-
    During the AWS outage of 20 October 2025, health checks of Network Load Balancer alternated between failing and
    healthy. Nodes were removed from DNS and returned to service after the next successful check. See AWS's summary
    (https://aws.amazon.com/message/101925/). BGP's remedy for the same problem is route flap damping (RFC 2439,
    https://www.rfc-editor.org/rfc/rfc2439). In this drill, the links of the home region repeatedly go down for 4 s
    and up for 5 s. The load balancers use a region again after three successful checks. At AWS, the checks flapped
    because network configuration was delayed, and the announced fix limits how much capacity a failover can remove.
    Here the region really is unreachable.
  expected: >-
    With its defaults, the drill misses its `rto`. Traffic returns in every cycle, and requests fail until the next
    failure is detected. A region that stayed down would cause fewer errors.
  if-it-fails: >-
    With `--set hold-down=10s`, the drill should pass. If it does not, look for a `region-up` event during the fault,
    which means that the hold-down is shorter than the region's healthy periods.
  variations: >-
    The drill passes with `--set hold-down=10s`. Only the first failure affects clients. The region is never healthy
    for 10 s, so it stays out of service until the flapping ends. In return, every recovery takes 10 s longer, and the
    other regions carry the load meanwhile.
  manual-response:
    - Check that the other regions can carry the load, and drain the flapping one before you investigate.
    - Undrain it once it has been stable for several cycles.
