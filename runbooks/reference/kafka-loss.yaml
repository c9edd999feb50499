# yaml-language-server: $schema=../runbook.schema.json
title: Lose the primary region's Kafka with its disk
description: The broker restarts empty and is refilled from the other regions.
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 15s
  - fault: { id: broker, kind: disk-loss, target: kafka.primary }
  - hold: 10s
    expect: { failed: 0 }
  - heal: broker
  - wait-for: { event: resynced, within: 120s }
  - hold: 10s
advice:
  background: >-
    The Kafka broker in region a fails and is replaced by an empty one. Its entire event log is lost. Each region has
    its own broker, and bridges copy the events between them, so one region's log can be rebuilt from the others. The
    drill verifies that every acknowledged order ends up in every region's Kafka and Redis.
  expected: >-
    Clients are unaffected, because an order and its event are committed together in Postgres. Events queue in the
    outbox. The new topic ID reveals that the broker was replaced. The relay resends unconfirmed events, and the
    bridge in a copies the rest from b and c, including events that originated in a. No broker receives duplicates.
  if-it-fails: >-
    A failed request means that the request path depends on Kafka. For orders missing in a, check the backfill with
    `firedrill logs bridge.a`. For orders missing in b or c, check the relay with `firedrill logs gate.a`.
  variations: >-
    `--set 'method[1].fault.kind=container-kill'` keeps the disk. `--set 'method[1].fault.target=kafka.b'` targets a standby,
    which only delays outbox cleanup.
  manual-response:
    - Do not restore the log from a backup, because its offsets would not match the bridges' positions.
    - >-
      Start an empty broker. Keep the other brokers running until the backfill is complete, because they have the only
      copies of the events.
    - >-
      Reset the consumers that store offsets when the topic ID changes. They then receive the events again, and must
      ignore those that they have already applied.
