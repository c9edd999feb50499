# yaml-language-server: $schema=../runbook.schema.json
# See container-replacement.md.
title: Replace each app and proxy
description: One container at a time returns at another address, and its callers must find it without a restart.
objectives: { rto: 60s }
load: { rate: 40/s, reads: 0.5 }
cases:
  - name: replace
    method:
      - hold: 5s
      - fault: { id: replacement, kind: container-kill, target: each, signal: stop, new-address: true, wait-out: true }
      - heal: replacement
      - wait-for: { event: steady }
