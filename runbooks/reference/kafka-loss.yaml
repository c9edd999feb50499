# yaml-language-server: $schema=../runbook.schema.json
# See kafka-loss.md.
title: Lose the primary region's Kafka with its disk
description: The broker restarts empty and is refilled from the other regions.
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 15s
  - fault: { id: broker, kind: kafka-loss, target: kafka.primary, data: lost }
  - hold: 10s
    expect: { failed: 0 }
  - heal: broker
  - wait-for: { event: resynced, within: 120s }
  - hold: 10s
