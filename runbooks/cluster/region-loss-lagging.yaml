# yaml-language-server: $schema=../runbook.schema.json
title: Lose the primary region while replication lags
description: Asynchronous replication loses acknowledged writes, and the drill must detect them.
objectives: { from-topology: true }
stacks:
  reference:
    topology: { commit: async, max-loss: 5s }
    objectives: { rto: 15s, rto-first-write: 10s, rpo: 5s, lost-writes: '>= 1', failback-failed: 0 }
    within: { failover-complete: 45s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault:
      { id: lag, kind: link-degrade, target: primary -> others, class: replication, delay: 1500ms, background: true }
    only: reference
  # Short enough for synchronous commits to succeed, and for a Raft leader to stay elected.
  - fault:
      { id: lag, kind: link-degrade, target: primary -> others, class: replication, delay: 400ms, background: true }
    except: reference
  - hold: 10s
  - fault: { id: outage, kind: power-loss, target: region of primary }
  - wait-for: { event: failover-complete }
    optional: true
  - wait-for: { event: steady }
    except: reference
  - hold: 20s
  - heal: outage
  - heal: lag
  - wait-for: { event: resynced }
  - action: failback
    optional: true
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
advice:
  background: >-
    With asynchronous replication, a write is acknowledged before another region has it. The drill delays replication
    by 400 ms, or by 1.5 s on the reference stack, and then cuts the primary region's network and power. It measures
    the data loss in writes and in seconds.
  expected: >-
    A standby is promoted. With asynchronous replication, the latest writes are lost, and the report lists them. On
    your own stack, that fails the drill only if the topology sets an `rpo`.
  if-it-fails: >-
    A missed `rpo` means that more data was lost than allowed. On the reference stack, the drill also requires at
    least one lost write. If there is none, the delay had no effect, or the final reads queried the wrong node.
  variations: >-
    On the reference stack, `--set topology.max-loss=1s` makes the controllers refuse the promotion, and service stays
    down until an operator decides.
  manual-response:
    - Find the standby with the newest data, and estimate how many writes it lacks.
    - If that exceeds the acceptable loss, let the data owner choose between the loss and waiting for the region.
    - Make sure that the old primary cannot accept writes when it returns, and only then promote the standby.
    - Copy the old primary's data and log before it rejoins, because rejoining discards the lost writes.
