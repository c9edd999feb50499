# MySQL and MariaDB. Sources: their error message references, and sql/semisync_master.cc in MariaDB.
patterns:
  - match: 'Starting (XA )?crash recovery'
    members-only: true
    phase: restart
  - match: '(mysqld|mariadbd): ready for connections'
    members-only: true
    after: 'Starting (XA )?crash recovery'
    phase: crash recovery
  - match: 'Starting (XA )?crash recovery'
    members-only: true
    when: lost-in-restart
    cause: Crash recovery did not find commits that the server had acknowledged
    setting: innodb_flush_log_at_trx_commit or sync_binlog
  - match: 'Timeout waiting for reply of binlog'
    when: lost-in-failover
    cause: Semi-synchronous replication timed out, and the primary acknowledged commits without a replica
    setting: rpl_semi_sync_master_timeout or rpl_semi_sync_source_timeout
  - match: '(Slave|Replica) I/O thread.* exiting|Start asynchronous replication to master'
    when: lost-in-failover
    unless: '[Ss]emi-sync replication'
    cause: An asynchronous replica was promoted
    setting: rpl_semi_sync_master_enabled or rpl_semi_sync_source_enabled
  - match: 'server is running with the --(super-)?read-only\S* option'
    when: primary-available
    cause: Writes were sent to a read-only server although there was a primary
  - match: 'WSREP has not yet prepared node|Received NON-PRIMARY'
    when: no-failover
    cause: A Galera member was outside the primary component
  - match: '\b1040\b.*Too many connections|\(Too many connections\)'
    when: primary-available
    cause: The server had no free connections
    setting: max_connections
  - match: 'is blocked because of many connection errors'
    cause: The server blocked a host after interrupted handshakes
    setting: max_connect_errors
