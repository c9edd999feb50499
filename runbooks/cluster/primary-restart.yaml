# yaml-language-server: $schema=../runbook.schema.json
# See primary-restart.md.
title: Restart the primary before the failover
description: The primary region loses power briefly, and returns without its unsynced data.
tags: [any-stack]
topology: { disks: 1GiB }
objectives: { from-topology: true }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: outage, kind: power-loss, target: region of primary, wait-out: true }
  - heal: outage
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
