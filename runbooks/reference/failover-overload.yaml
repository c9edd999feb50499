# yaml-language-server: $schema=../runbook.schema.json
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
advice:
  background: >-
    On 1 September 2009, Google took some Gmail servers offline for maintenance. A few request routers became
    overloaded and refused traffic, which moved to the others and overloaded nearly all of them. See Google's report
    (https://gmail.googleblog.com/2009/09/more-on-todays-gmail-issue.html). In this drill, each of three regions
    receives 20 requests per second and has a capacity of 28. The home region is cut off.
  expected: >-
    With its defaults, the drill misses its `rto`. The next region receives 40 requests per second. Its queue grows
    until its health checks time out, and then all 60 go to the last region. The overload moves from region to region,
    and can continue after the heal.
  if-it-fails: >-
    With `--set capacity=60/s`, the drill should pass. If it does not, look for a `region-down` event of a surviving
    region, which means that the load is too high for `capacity`, or for your machine.
  variations: >-
    The drill passes with `--set capacity=60/s`. The next region serves 40 requests per second and stays healthy.
    Clients recover as soon as the failure is detected. In return, two thirds of the capacity is normally idle.
    Nearest-region steering moves all of a region's traffic to one neighbor, so each needs more than twice its normal
    load. Weights spread the traffic and need less headroom. With `--set topology.load-shedding=true`, the overloaded
    region rejects the excess and stays healthy, so the third region's clients are unaffected. The drill still misses
    its objective, because rejected requests are failures.
  manual-response:
    - Reduce the load or add capacity. Another failover only moves the overload.
    - Restore the load gradually once the queues are empty.
