# yaml-language-server: $schema=../runbook.schema.json
# See links-flapping.md.
title: Flap the primary region's links
description: The links repeatedly go down for 1 s and up for 4 s.
tags: [any-stack]
objectives: { from-topology: true }
stacks:
  reference:
    topology: { commit: quorum }
    objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: flapping, kind: partition, target: region of primary, flap: { down: 1s, up: 4s }, wait-out: true }
  - hold: 40s
  - heal: flapping
  - wait-for: { event: steady }
  - wait-for: { event: resynced }
  - action: failback
    optional: true
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
