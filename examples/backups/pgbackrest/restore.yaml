title: Lose the database's disk and restore it with pgBackRest
objectives: { rto: 90s, rpo: 15s }
load: { rate: 20/s }
method:
  - fault: { id: disk, kind: disk-loss, target: db, wait-out: true }
  - exec: { in: db, restore: true, command: pgbackrest restore, within: 60s }
  - heal: disk
  - wait-for: { event: steady }
