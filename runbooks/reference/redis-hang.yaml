# yaml-language-server: $schema=../runbook.schema.json
title: Hang the primary region's Redis
description: Redis accepts connections but never responds.
topology: { steering: glb, commit: quorum }
objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.7 }
method:
  - hold: 15s
  - fault: { id: silence, kind: container-pause, target: redis.primary }
  - hold: 20s
    expect: { failed: 0 }
  - heal: silence
  - wait-for: { event: resynced, within: 120s }
  - hold: 10s
advice:
  background: >-
    Redis in region a is paused, so it accepts connections but never responds. Its data is intact. A
    crashed Redis refuses connections immediately, but a hung one adds the timeout to every read. The drill tests the
    gate's cache timeout, and the report shows the added latency for each area.
  expected: >-
    No request fails. Each read in region a waits 250 ms for the cache and then falls back to Postgres. Writes do not
    use Redis. The projection stalls and resumes when Redis responds again.
  if-it-fails: >-
    Failed requests mean that a Redis timeout exceeds the client timeout. If the projection does not resume, the gate
    is using a dead connection (`firedrill logs gate.a`).
  manual-response:
    - Run `firedrill connect redis.a` and send `PING`. An open port does not prove that Redis works.
    - >-
      Restart Redis. That loses no order, because this stack rebuilds Redis from Kafka and reads from Postgres
      meanwhile. A Redis that holds the only copy of its data can lose writes in a restart.
