# yaml-language-server: $schema=../runbook.schema.json
title: Run a region out of memory
description: Services of a standby region get too little memory.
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
advice:
  background: >-
    A standby database gets less memory than it needs. On the reference stack, Kafka and the app of a standby region
    do instead. Memory reclaim slows the processes down, or the kernel kills them.
  expected: >-
    Writes are unaffected, and reads move to another region if necessary. After the heal, the standby's stores catch
    up.
  if-it-fails: >-
    Check for failed requests in client areas that do not read from that standby, and for data that it still lacks at
    the end.
  manual-response:
    - Check the kernel's log for an out-of-memory kill. Exit code 137 is a sign of one.
    - Raise the limit or reduce the use of memory before you restart the service, or it will be killed again.
    - Check that the standby has caught up before you rely on it for a failover.
