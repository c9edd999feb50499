name: SQLAlchemy
databases: [postgres, mysql]
wraps: [psycopg2, psycopg, asyncpg, mysqlclient]
recognize:
  # Its messages start with the class of the driver's error, in parentheses.
  errors: ['sqlalchemy\.exc\.', 'sqlalche\.me/e/', '\((psycopg2?|pymysql|MySQLdb)\.[\w.]+\) ']
  packages: [pypi/sqlalchemy]
remedies:
  - cures: [hung, blocking, old-address, read-only]
    drivers: [psycopg, psycopg2]
    where: in the URL that you pass to `create_engine()`, after `?` or `&`
    snippet: |-
      target_session_attrs=read-write&connect_timeout={{connect}}&tcp_user_timeout={{tcp_ms}}&keepalives_idle={{keepalive}}&keepalives_interval=1
    server: |-
      ALTER ROLE app SET lock_timeout = '{{lock}}s';
      ALTER ROLE app SET idle_in_transaction_session_timeout = '60s';
      ALTER ROLE app SET tcp_keepalives_idle = 30;
      ALTER ROLE app SET tcp_keepalives_interval = 5;
    timeouts:
      connect: { seconds: 3, min: 2 }
      tcp: { seconds: 5, min: 2 }
      keepalive: { seconds: 2, min: 1 }
      lock: { seconds: 3, min: 1 }
    costs:
      - '`target_session_attrs` refuses a standby, so leave it out for read replicas. Behind PgBouncer, it does not check later server connections.'
      - '`connect_timeout` fails a connection that takes over {{connect}} s to open, as when a serverless database wakes up.'
      - '`tcp_user_timeout` (Linux only) and the keepalives close a connection after a network stall of {{tcp}} s. They spare a slow query, but not a large `COPY` or batch that the server stops reading for that long.'
      - '`lock_timeout` fails a statement that waits {{lock}} s for a lock, so migrations and bulk loads need their own role and settings. Never ignore that error in a transaction: `COMMIT` would then roll back silently.'
      - The server ends a transaction that is idle for 60 s, and a session that is unreachable for 75 s, which frees the locks and slots of discarded connections.
    docs: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
    tested: true
  - cures: [old-address, read-only]
    drivers: [asyncpg]
    since: { pypi/asyncpg: '0.28' }
    where: where you create an engine for asyncpg
    snippet: |
      engine = create_async_engine(url, connect_args={
          "target_session_attrs": "read-write",
          "timeout": 3,
      })
    costs:
      - '`target_session_attrs` rejects a standby, so leave it out of the connections to read replicas.'
      - '`timeout` also fails a connection to a server that is merely slow to accept it.'
    docs: https://magicstack.github.io/asyncpg/current/api/index.html
  - cures: [hung, blocking, old-address, read-only]
    drivers: [mysqlclient]
    where: where you create the engine
    snippet: |
      from sqlalchemy import create_engine, event

      engine = create_engine(url, connect_args={
          "connect_timeout": 3,
          "read_timeout": {{client}},
          "write_timeout": {{client}},
      })

      @event.listens_for(engine, "handle_error")
      def discard_if_read_only(context):
          if context.original_exception.args[:1] in [(1290,), (1792,), (1836,)]:
              context.is_disconnect = True
    timeouts:
      client: { seconds: 10, min: 5 }
    costs:
      - '`connect_timeout` also fails a connection to a server that is merely slow to accept it.'
      - '`read_timeout` closes the connection, but the statement may still finish, so give migrations and reports their own connection.'
      - '`write_timeout` ends an upload that stalls for {{client}} s.'
      - Do not shorten `innodb_lock_wait_timeout` to match. It undoes only one statement, and the next request could commit the rest of the transaction.
      - The listener replaces all pooled connections after a read-only error; that write fails and is not repeated.
    docs: https://docs.sqlalchemy.org/en/20/core/pooling.html#supporting-new-database-error-codes-for-disconnect-scenarios
