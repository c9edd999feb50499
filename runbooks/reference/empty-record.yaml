# yaml-language-server: $schema=../runbook.schema.json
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
advice:
  background: >-
    On 19 and 20 October 2025, a race in DynamoDB's DNS automation left its us-east-1 endpoint with an empty record.
    The record was restored by 2:25 AM PDT, and clients recovered until 2:40 AM as cached records expired. See AWS's
    summary (https://aws.amazon.com/message/101925/). In this drill, every DNS server answers that the service's name
    has no address (NODATA). The record is repaired after 5 s. Addresses may be cached for 2 s, but their absence for
    25 s (RFC 2308, https://www.rfc-editor.org/rfc/rfc2308). The TTLs are chosen for a short drill; they are not
    AWS's. Most of the real outage was the time to repair the record.
  expected: >-
    With its defaults, the drill misses its `rto`. Clients fail as their addresses expire, and recover only when the
    negative TTL has passed. Serving stale answers does not help, because NODATA is a valid answer that replaces the
    cached address.
  if-it-fails: >-
    With `--set negative-ttl=1s`, the drill should pass. If it does not, check whether a resolver enforces a minimum
    TTL, and how long the fault and heal steps took.
  variations: >-
    The drill passes with `--set negative-ttl=1s`. Clients still fail while the record is empty, but recover soon
    after its repair. In return, more queries for names that do not exist reach the authoritative servers. The fix
    only shortens the outage; to prevent it, make the automation refuse to publish an empty record.
  manual-response:
    - Stop the automation, restore the record and verify it on every authoritative server.
    - >-
      Flush the name from the resolvers that you control. Lowering the negative TTL now does not affect cached
      answers.
