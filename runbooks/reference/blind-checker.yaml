# yaml-language-server: $schema=../runbook.schema.json
title: Trust one blind health checker
description: Expected to fail. One DNS server sees no healthy region, fails open and hands out a dead one.
tags: [steering, expected-to-fail]
parameters:
  quorum:
    default: false
    description: Whether DNS servers follow the majority of the health checkers. The drill passes with true.
topology:
  stack: multi-writer
  steering: { mode: dns, ttl: 15s, groups: 30, quorum: '${quorum}' }
objectives: { rto: 22s, rpo: 0s }
load: { rate: 90/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - fault: { id: blind, kind: health-check-blind, target: dns.home, background: true }
  - hold: 3s
  - fault: { id: hang, kind: container-pause, target: app.home }
  - hold: 27s
  - heal: hang
  - heal: blind
  - wait-for: { event: resynced }
  - wait-for: { event: steady, within: 60s }
  - hold: 3s
advice:
  background: >-
    During the AWS outage of 20 October 2025, the health check subsystem of Network Load Balancer degraded and
    triggered DNS failovers away from working capacity. See AWS's summary (https://aws.amazon.com/message/101925/).
    Route 53 guards against an isolated checker by combining checkers in several locations
    (https://docs.aws.amazon.com/Route53/latest/DeveloperGuide/dns-failover-determining-health-of-endpoints.html). In
    this drill, each DNS server trusts only its own health checks, and all checks of one server fail. Then the app in
    the home region hangs. The drill reproduces the cause, a faulty checker that controls DNS, and not the sequence of
    events. AWS's checkers removed good targets; this one keeps a bad target.
  expected: >-
    With its defaults, the drill misses its `rto`. The blind server fails open and returns every region, so clients
    notice nothing at first. Once the app hangs, the other servers remove its region, but the blind one keeps
    returning it. The nearest resolver asks that server and rotates the addresses, so about a third of its clients get
    the dead region first for another TTL.
  if-it-fails: >-
    With `--set quorum=true`, the drill should pass. If it does not, check in the report's timeline that every DNS
    server recorded `region-down` for the home region.
  variations: >-
    The drill passes with `--set quorum=true`. Two of three checkers see the other regions as healthy. Every server,
    including the blind one, removes only the home region. Clients recover within the detection time plus the TTL. In
    return, detection waits for a second checker, and a failure that only one location can see is ignored.
  manual-response:
    - Query each authoritative server directly, and compare the answers.
    - Request each region yourself, to learn which server is right.
    - >-
      Stop the server whose answer is wrong, so that resolvers use the others. Its cached answers last for one more
      TTL.
