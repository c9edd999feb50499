# yaml-language-server: $schema=../runbook.schema.json
# See region-loss-lagging.md.
title: Lose the primary region while replication lags
description: Asynchronous replication loses acknowledged writes, and the drill must detect them.
tags: [any-stack]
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
