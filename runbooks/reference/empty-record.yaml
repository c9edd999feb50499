# yaml-language-server: $schema=../runbook.schema.json
# See empty-record.md.
title: Publish an empty DNS record with a long negative TTL
description: Expected to fail. Resolvers cache the empty answer long after the record is repaired.
tags: [steering, expected-to-fail]
parameters:
  negative-ttl:
    default: 25s
    description: How long resolvers cache an empty answer. The drill passes with 1s.
topology:
  stack: multi-writer
  steering: { mode: dns, ttl: 2s, negative-ttl: '${negative-ttl}' }
objectives: { rto: 15s, rpo: 0s }
load: { rate: 45/s, reads: 0.5 }
steady-state-hypothesis: { success-rate: '>= 99%', p99: '<= 1s' }
method:
  - hold: 3s
  - fault: { id: empty, kind: dns-fail, target: 'dns.*', mode: empty, wait-out: true }
  - hold: 5s
  - heal: empty
  - wait-for: { event: steady, within: 60s }
  - hold: 3s
