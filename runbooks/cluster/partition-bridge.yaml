# yaml-language-server: $schema=../runbook.schema.json
# See partition-bridge.md.
title: Partition two regions that both still reach the third
description: A partial partition must not cause a failover.
tags: [any-stack]
objectives: { from-topology: true }
stacks:
  reference:
    topology: { commit: quorum }
    objectives: { rpo: 0s }
    region-count: 3
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: bridge, kind: partition, target: bridge standby }
  - hold: 30s
    expect: { failed: 0 }
    only: reference
  - hold: 30s
    except: reference
  - heal: bridge
  - wait-for: { event: steady }
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
