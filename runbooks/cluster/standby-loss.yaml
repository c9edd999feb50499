# yaml-language-server: $schema=../runbook.schema.json
# See standby-loss.md.
title: Lose a standby region
description: A standby region loses network and power, and then recovers.
tags: [any-stack]
objectives: { from-topology: true }
stacks:
  reference:
    topology: { commit: quorum }
    objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 2s
  - fault: { id: outage, kind: power-loss, target: region of a standby }
  - hold: 20s
  - wait-for: { event: steady }
    except: reference
  - heal: outage
  - wait-for: { event: resynced }
