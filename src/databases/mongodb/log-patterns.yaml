# Sources: src/mongo/db/repl/ in MongoDB, and https://www.mongodb.com/docs/manual/reference/replica-configuration/
patterns:
  - match: "Starting an election, since we've seen no PRIMARY"
    phase: election timeout
    setting: electionTimeoutMillis
  - match: '[Ee]lection succeeded, assuming primary role'
    phase: election
  # catchUpTimeoutMillis limits this phase, even if the new primary is only waiting for a heartbeat.
  - match: 'Exited primary catch-up mode|Catchup timed out after becoming primary|Caught up to the latest .*optime'
    phase: catch-up
    setting: catchUpTimeoutMillis
  - match: '[Tt]ransition to primary complete'
    phase: promotion
  - match: "[Cc]an't see a majority of the set|cannot see a majority"
    when: no-failover
    unless: '[Ee]lection succeeded'
    cause: MongoDB had no quorum to elect a primary
  - match: 'NotWritablePrimary'
    when: primary-available
    cause: Writes were sent to a secondary although there was a primary
  - match: '[Ee]lection succeeded, assuming primary role'
    when: lost-in-failover
    cause: MongoDB rolls back writes that have not reached a majority
    setting: w=majority
