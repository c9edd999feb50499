# yaml-language-server: $schema=../runbook.schema.json
# See region-loss-permanent.md.
title: Lose the primary region permanently
description: The region does not return, so only the writes that reached another region survive.
tags: [any-stack]
objectives: { from-topology: true }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 2s
  - fault: { id: outage, kind: power-loss, target: region of primary, permanent: true }
  - wait-for: { event: failover-complete }
    optional: true
  - wait-for: { event: steady }
  - hold: 10s
  - wait-for: { event: steady }
