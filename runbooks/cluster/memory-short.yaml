# yaml-language-server: $schema=../runbook.schema.json
# See memory-short.md.
title: Run a region out of memory
description: Services of a standby region get too little memory.
tags: [any-stack]
objectives: { from-topology: true }
stacks:
  reference:
    topology: { commit: quorum }
    objectives: { rpo: 0s }
load: { rate: 50/s, reads: 0.5 }
method:
  - hold: 10s
  - fault: { id: broker, kind: memory-limit, target: kafka.standby, limit: 64MiB }
    only: reference
  - fault: { id: app, kind: memory-limit, target: app.standby, limit: 48MiB }
    only: reference
  - fault: { id: database, kind: memory-limit, target: a standby, limit: 48MiB }
    except: reference
  - hold: 20s
  - heal: database
    except: reference
  - heal: app
    only: reference
  - heal: broker
    only: reference
  - wait-for: { event: resynced }
  - wait-for: { event: steady }
  - hold: 10s
  - wait-for: { event: steady }
    except: reference
