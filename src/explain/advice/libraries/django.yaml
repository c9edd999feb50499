name: Django
databases: [postgres]
wraps: [psycopg-pool, psycopg, psycopg2]
recognize:
  errors: ['django\.db\.utils\.']
  packages: [pypi/django]
remedies:
  - cures: [hung, blocking, old-address, read-only]
    where: at the end of settings.py
    snippet: |-
      DATABASES["default"]["CONN_HEALTH_CHECKS"] = True
      DATABASES["default"].setdefault("OPTIONS", {}).update(
          target_session_attrs="read-write",
          connect_timeout={{connect}},
          tcp_user_timeout={{tcp_ms}},
          keepalives_idle={{keepalive}},
          keepalives_interval=1,
      )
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
      - '`CONN_HEALTH_CHECKS` costs one round trip for each request that reuses a connection. Django ignores it before 4.1, where each closed connection fails one request unless `CONN_MAX_AGE` is 0.'
      - '`target_session_attrs` refuses a standby, so leave it out for read replicas. Behind PgBouncer, it does not check later server connections.'
      - '`connect_timeout` fails a connection that takes over {{connect}} s to open, as when a serverless database wakes up.'
      - '`tcp_user_timeout` (Linux only) and the keepalives close a connection after a network stall of {{tcp}} s. They spare a slow query, but not a large `COPY` or batch that the server stops reading for that long.'
      - '`lock_timeout` fails a statement that waits {{lock}} s for a lock, so migrations and bulk loads need their own role and settings. Never ignore that error in a transaction: `COMMIT` would then roll back silently.'
      - The server ends a transaction that is idle for 60 s, and a session that is unreachable for 75 s, which frees the locks and slots of discarded connections.
    docs: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
    tested: true
  - cures: [stays-down]
    where: before each job of a worker or command, and never inside `atomic()`
    snippet: |-
      django.db.close_old_connections()
    costs:
      - Each job opens a new connection, unless you set `CONN_MAX_AGE` or use a pool.
    docs: https://docs.djangoproject.com/en/stable/ref/databases/#caveats
