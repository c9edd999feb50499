name: HikariCP
databases: [postgres]
wraps: [pgjdbc]
recognize:
  errors: ['com\.zaxxer\.hikari', 'HikariPool-\d']
  packages: [maven/hikaricp]
remedies:
  - cures: [hung, blocking, old-address, read-only]
    since: { maven/postgresql: '42.2.10' }
    where: at startup, before the first connection; use `&` if the JDBC URL has parameters
    snippet: |-
      url += "?targetServerType=primary&connectTimeout={{connect}}&socketTimeout={{read}}";
      java.security.Security.setProperty("networkaddress.cache.ttl", "1");
    server: |-
      ALTER ROLE app SET lock_timeout = '{{lock}}s';
      ALTER ROLE app SET client_connection_check_interval = '1s';
      ALTER ROLE app SET idle_in_transaction_session_timeout = '60s';
      ALTER ROLE app SET tcp_keepalives_idle = 30;
      ALTER ROLE app SET tcp_keepalives_interval = 5;
    timeouts:
      connect: { seconds: 3, min: 2 }
      read: { seconds: 10, min: 2 }
      lock: { seconds: 8, min: 1 }
    costs:
      - '`targetServerType` refuses a standby, so leave it out for read replicas. Behind PgBouncer, it does not check later server connections.'
      - '`connectTimeout` fails a connection that takes over {{connect}} s to open, as when a serverless database wakes up.'
      - '`socketTimeout` closes a connection whose statement is silent for {{read}} s, but does not end a large batch that is stuck in sending.'
      - The JVM caches every DNS name for 1 s instead of 30 s, and so sends more queries.
      - '`lock_timeout` fails a statement that waits {{lock}} s for a lock, so migrations and bulk loads need their own role and settings. Never ignore that error in a transaction: `COMMIT` would then roll back silently.'
      - '`client_connection_check_interval` (Postgres 14) stops a slow statement once its client has given up, so reports need their own pool.'
      - The server ends a transaction that is idle for 60 s, and a session that is unreachable for 75 s, which frees the locks and slots of discarded connections.
    docs: https://jdbc.postgresql.org/documentation/use/#connection-parameters
    tested: true
