# yaml-language-server: $schema=../runbook.schema.json
# See dns-outage.md.
title: Lose DNS
description: One authoritative DNS server fails, and then all of them.
topology: { steering: { mode: dns, ttl: 5s }, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: near, kind: dns-fail, target: dns.primary, mode: servfail }
  - hold: 15s
    expect: { failed: 0 }
  - heal: near
  - fault: { id: silence, kind: dns-fail, target: 'dns.*', mode: silent, wait-out: true }
  - hold: 15s
  - heal: silence
  - wait-for: { event: steady, within: 60s }
  - hold: 10s
