name: Npgsql
databases: [postgres]
recognize:
  errors: ['\bNpgsql\.']
  packages: [nuget/npgsql]
remedies:
  # Target Session Attributes is refused with a single host.
  - cures: [hung, blocking, old-address, read-only]
    since: { nuget/npgsql: '5' }
    where: at the end of the connection string
    snippet: |
      ;Timeout=3;Command Timeout={{client}};Cancellation Timeout=-1;Options=-c transaction_read_only=off
    server: |-
      ALTER ROLE app SET lock_timeout = '{{lock}}s';
      ALTER ROLE app SET client_connection_check_interval = '1s';
      ALTER ROLE app SET idle_in_transaction_session_timeout = '60s';
      ALTER ROLE app SET tcp_keepalives_idle = 30;
      ALTER ROLE app SET tcp_keepalives_interval = 5;
    timeouts:
      client: { seconds: 10, min: 5 }
      lock: { seconds: 8, min: 4 }
    costs:
      - '`Timeout` also fails a connection to a server that is merely slow to accept it.'
      - '`Command Timeout` fails any command that takes {{client}} s, and `Cancellation Timeout=-1` then closes its connection at once.'
      - '`lock_timeout` fails a statement that waits {{lock}} s for a lock, so migrations and bulk loads need their own role and settings. Never ignore that error in a transaction: `COMMIT` would then roll back silently.'
      - '`client_connection_check_interval` (Postgres 14) stops a slow statement once its client has given up, so reports need their own pool.'
      - '`transaction_read_only=off` makes a standby refuse the connection. Leave it out for read replicas, and behind PgBouncer, which rejects it.'
      - Entity Framework's `EnableRetryOnFailure` repeats a write after a timeout, so turn it off unless the app generates its own keys.
      - The server ends a transaction that is idle for 60 s, and a session that is unreachable for 75 s, which frees the locks and slots of discarded connections.
    docs: https://www.npgsql.org/doc/connection-string-parameters.html
