# yaml-language-server: $schema=../runbook.schema.json
title: Lose the primary region while the archive is behind
description: Object replication stops, and then the primary region fails.
topology: { steering: glb, pattern: cold-standby, max-loss: 30s }
objectives: { rto: 60s, rpo: 30s, lost-writes: '>= 100' }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 5s
  - fault: { id: cut, kind: partition, target: region of primary, clients: stay, class: objects, background: true }
  - hold: 10s
  - fault: { id: outage, kind: power-loss, target: region of primary }
  - wait-for: { event: failover-complete, within: 60s }
  - hold: 10s
  - heal: cut
  - heal: outage
  - wait-for: { event: resynced, within: 120s }
  - action: failback
  - hold: 10s
advice:
  background: >-
    In a cold standby, the object store of region a is cut off from the other stores. Clients are unaffected. Ten
    seconds later, region a loses power. The RPO of a cold standby is the age of the newest WAL that has reached
    another region. This runbook sets `max-loss` to 30 s. With the default of 5 s, an operator would have to accept
    the loss before any promotion.
  expected: >-
    The recovery windows of the other stores stop advancing. Within seven seconds, the timeline warns that the RPO is
    growing, and the world is reported as unhealthy. The restored database lacks all writes since the partition. The
    report lists them and shows how long before the outage the warning came.
  if-it-fails: >-
    Check that the warning preceded the outage, and that the lost writes were detected.
  manual-response:
    - Treat a lagging archive as an outage. `firedrill status` shows how far each store can restore.
    - >-
      If the region fails in the meantime, let the data owner choose between waiting for it and losing every write
      since the archive stopped.
    - To accept that loss, run `firedrill failover --accept-data-loss`.
