# Source: src/backend/access/transam/xlogrecovery.c in PostgreSQL.
patterns:
  - match: 'database system is ready to accept connections'
    members-only: true
    after: 'received promote request|promote trigger file found'
    phase: promotion
  - match: 'automatic recovery in progress'
    members-only: true
    phase: restart
  - match: 'database system is ready to accept connections'
    members-only: true
    after: 'automatic recovery in progress'
    phase: crash recovery
  - match: 'automatic recovery in progress'
    members-only: true
    when: lost-in-restart
    cause: Crash recovery did not find commits that Postgres had acknowledged
    setting: fsync or synchronous_commit
  - match: 'cannot execute [A-Z ]+ in a read-only transaction|cannot set transaction read-write mode during recovery'
    when: primary-available
    cause: Writes were sent to a read-only server although there was a primary
  - match: 'canceling (the )?wait for synchronous replication'
    when: primary-available
    cause: Commits waited for a synchronous standby
    setting: synchronous_standby_names
  - match: 'sorry, too many clients already|remaining connection slots are reserved'
    when: primary-available
    cause: Postgres had no free connections
    setting: max_connections
  - match: 'relation "[^"]+" does not exist'
    when: primary-available
    cause: A table was missing, as in an empty database
