# yaml-language-server: $schema=../runbook.schema.json
# See gray-failure.md.
title: Starve the primary of CPU
description: The primary keeps running, but is too slow to serve requests.
tags: [any-stack]
objectives: { from-topology: true }
stacks:
  reference:
    topology: { commit: quorum }
    objectives: { rto: 30s, rpo: 0s, failback-failed: 0 }
    within: { failover-complete: 60s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: starved, kind: cpu-starvation, target: primary, share: 0.01 }
  - wait-for: { event: failover-complete }
    only: reference
  # Another stack may never fail over from a slow primary.
  - hold: 30s
    except: reference
  - hold: 15s
  - heal: starved
  - wait-for: { event: resynced }
  - action: failback
    optional: true
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
