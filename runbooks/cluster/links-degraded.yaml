# yaml-language-server: $schema=../runbook.schema.json
# See links-degraded.md.
title: Degrade the WAN links
description: Jitter, packet loss and low bandwidth must not cause a failover.
tags: [any-stack]
objectives: { from-topology: true }
stacks:
  reference:
    topology: { commit: quorum }
    objectives: { rpo: 0s }
    within: { steady: 30s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: jitter, kind: link-degrade, target: all, jitter: 0.3, loss: 0.005, reorder: 0.01, wait-out: true }
  - hold: 20s
  - heal: jitter
  - fault:
      {
        id: narrow,
        kind: link-degrade,
        target: primary <-> standby,
        delay: 150ms,
        bandwidth: 2Mbit,
        background: true,
        wait-out: true,
      }
  - hold: 20s
  - heal: narrow
  - wait-for: { event: steady }
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
