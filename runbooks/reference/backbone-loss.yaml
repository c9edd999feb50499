# yaml-language-server: $schema=../runbook.schema.json
title: Lose the backbone, and withdraw every route
description: Expected to fail. Every region fails the same health check and withdraws its anycast route.
tags: [steering, expected-to-fail]
parameters:
  fail-open:
    default: false
    description: Whether unhealthy regions keep their routes as a last resort. The drill passes with true.
topology:
  stack: multi-writer
  steering: { mode: anycast, health-check: { url: /healthz/backbone }, fail-open: '${fail-open}' }
objectives: { rto: 12s, rpo: 0s }
load: { rate: 45/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - hold: 3s
  - fault: { id: first, kind: partition, target: region of primary, clients: stay }
  - fault: { id: second, kind: partition, target: region of a standby, clients: stay }
  - hold: 16s
  - heal: second
  - heal: first
  - wait-for: { event: resynced }
  - wait-for: { event: steady, within: 60s }
  - hold: 4s
advice:
  background: >-
    On 4 October 2021, a maintenance command disconnected Facebook's backbone. Its DNS sites withdrew their BGP routes
    because they could not reach the data centers, although the servers still worked. See Facebook's report
    (https://engineering.fb.com/2021/10/05/networking-traffic/outage-details/). In this drill, three regions announce
    one anycast address. A region passes its health check only if it can reach another region. The links between the
    regions are cut, while clients can still reach all of them. Unlike this stack, Facebook's applications needed the
    backbone too. Failing open would have kept only its DNS reachable.
  expected: >-
    With its defaults, the drill misses its `rto`. Every region withdraws its route. All requests fail until the
    backbone returns, although each region could serve them alone.
  if-it-fails: >-
    With `--set fail-open=true`, the drill should pass. If it does not, look for a `route-moved` event without a
    destination in the report's timeline.
  variations: >-
    The drill passes with `--set fail-open=true`. An unhealthy region makes its route less preferred instead of
    withdrawing it. When all regions are unhealthy, each area uses its nearest one. Some connections can break,
    because the regions do not change state at the same instant. In return, if every region is really broken, clients
    get errors or timeouts instead of an immediate "no route". The regions also serve stale data until the backbone
    returns.
  manual-response:
    - If all regions become unhealthy together, suspect the check or a shared dependency.
    - Reach the routers over a path that does not depend on the withdrawn routes.
    - >-
      Announce the routes of several regions only if your data tolerates conflicting writes, as in this stack.
      Otherwise announce only the region that has the primary.
