# yaml-language-server: $schema=../../../runbooks/runbook.schema.json
# See linearizable-reads.md.
title: Partition a minority of a linearizable store
description: The minority refuses requests, the majority continues, and the history is linearizable.
load: { workload: register, rate: 60/s, reads: 0.5 }
objectives:
  linearizable: true
  anomalies: { stale-reads: 0 }
method:
  - hold: 10s
  - fault: { id: cut, kind: partition, target: region us-east-1 }
  - parallel:
      - hold: 30s
        expect: { acked: 0, from: [us-east-1] }
      # The majority may have to elect a leader first.
      - - hold: 10s
        - hold: 17s
          expect: { failed: 0, from: [eu-central-1, ap-southeast-2] }
  - heal: cut
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
