# Redis, Valkey and Sentinel. Source: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
patterns:
  - match: '\+sdown master'
    phase: detection
    setting: down-after-milliseconds
  # A quorum of Sentinels must each have waited that long.
  - match: '\+odown master'
    phase: detection
    setting: down-after-milliseconds
  # An election ends after 10 s or failover-timeout, whichever is shorter. The log does not show which.
  # A candidate that lost against another logs the same line.
  - match: '-failover-abort-not-elected'
    after: '\+try-failover'
    unless-between: '\+elected-leader'
    phase: failed election
    repeats: true
  - match: '\+try-failover'
    after: 'Next failover delay'
    phase: wait for retry
    setting: failover-timeout
    repeats: true
  - match: '\+elected-leader'
    phase: election
    repeats: true
  - match: '-failover-abort-slave-timeout'
    phase: failed promotion
    setting: failover-timeout
    repeats: true
  - match: '-failover-abort-slave-timeout'
    cause: The replica that Sentinel chose did not carry out its promotion
  - match: '-failover-abort-no-good-slave'
    cause: Sentinel found no replica that it could promote
  - match: '\+sdown master'
    when: no-failover
    unless: '\+odown master'
    cause: No quorum of Sentinels agreed that the primary was down
  - match: '-failover-abort-not-elected'
    when: no-failover
    unless: '\+elected-leader'
    cause: No Sentinel won the votes of a majority
  - match: 'Failed to resolve hostname'
    when: no-failover
    cause: Sentinel could not resolve a host name, and it blocks during each lookup
    setting: resolve-hostnames
  - match: '\+tilt'
    cause: Sentinel suspended failovers after its process stalled or its clock jumped
  - match: '\+switch-master'
    when: primary-available
    phase: announcement
  - match: "can't write against a read only (replica|slave)"
    when: primary-available
    cause: Writes were sent to a replica although there was a primary
  - match: 'NOSCRIPT|No matching script'
    when: primary-available
    cause: The client did not load its Lua script again, which a new primary lacks
  # `unless` excludes a former primary that is about to be demoted, because it is right to refuse writes.
  - match: 'Not enough good (replicas|slaves) to write'
    unless: 'against a read only|\+convert-to-slave'
    when: primary-available
    cause: A primary refused writes because it had too few replicas
    setting: min-replicas-to-write
  - match: 'MASTER MODE enabled|PRIMARY MODE enabled'
    members-only: true
    when: lost-in-failover
    cause: Redis replicates asynchronously
  - match: 'Creating AOF base file .* on server start'
    members-only: true
    when: lost-in-restart
    cause: Redis started with an empty data directory
  - match: 'Ready to accept connections'
    members-only: true
    when: lost-in-restart
    unless: 'append only file|AOF'
    cause: Redis loaded no append-only file
    setting: appendonly
  - match: 'DB loaded from append only file'
    members-only: true
    when: lost-in-restart
    cause: The append-only file lacked writes that Redis had acknowledged
    setting: appendfsync
  - match: 'Bad file format reading the append only file'
    members-only: true
    cause: Redis did not start, because its append-only file is damaged
    setting: appendfsync
