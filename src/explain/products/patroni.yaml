# Sources: patroni/ha.py, and https://patroni.readthedocs.io/en/latest/dynamic_configuration.html
patterns:
  # No line reports the expiry, but replicas then query each other. Patroni's limits on ttl, loop_wait and
  # retry_timeout leave a lock at least 6 s, so an earlier race means that the lock was released.
  - match: 'Got response from \S+ http|Request failed to \S+ GET|promoted self to leader by acquiring session lock'
    unless: 'Leader key released|(switchover|failover) request|(switchover|manual failover): demot'
    min-seconds: 5
    phase: leader lock expiry
    setting: ttl
  - match: 'Leader key released'
    phase: demotion
  - match: 'promoted self to leader'
    phase: election
  - match: 'demot(ing|ed) self because DCS is not accessible'
    when: no-failover
    phase: DCS retries
    setting: retry_timeout
  - match: 'demot(ing|ed) self because DCS is not accessible'
    when: no-failover
    cause: The primary demoted itself because it could not reach the DCS, such as etcd
    setting: failsafe_mode
  - match: 'My wal position exceeds maximum replication lag'
    when: no-failover
    cause: A replica was too far behind to be promoted
    setting: maximum_lag_on_failover
  - match: 'I am not allowed to promote'
    when: no-failover
    cause: A replica is excluded from failovers
    setting: tags.nofailover
  - match: 'INFO: PAUSE: '
    when: no-failover
    cause: Patroni is in maintenance mode
    setting: pause
  - match: 'promoted self to leader by acquiring session lock'
    when: lost-in-failover
    unless: 'Enabled synchronous replication|synchronous standby|synchronous_standby_names'
    cause: Patroni promoted an asynchronous replica
    setting: synchronous_mode
