name: Django
databases: [postgres]
wraps: [psycopg-pool, psycopg, psycopg2]
recognize:
  errors: ['django\.db\.utils\.']
  packages: [pypi/django]
advice:
  hung:
    set: '`"tcp_user_timeout": 5000, "keepalives_idle": 5, "keepalives_interval": 1` in `OPTIONS`'
    docs: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
    tested: true
  old-address:
    set: '`"connect_timeout": 3` in `OPTIONS`'
    docs: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
    tested: true
  read-only:
    set: '`"CONN_MAX_AGE": 10` or, with a pool, `"pool": {"max_lifetime": 10}` in `OPTIONS`'
    docs: https://docs.djangoproject.com/en/stable/ref/databases/#persistent-connections
  stays-down:
    set: '`"pool": {"reconnect_timeout": 5}` if `OPTIONS` has a pool. Code outside a request must call `close_old_connections()` after an error'
    docs: https://docs.djangoproject.com/en/stable/ref/databases/#persistent-connections
  blocking:
    set: '`"connect_timeout": 2, "tcp_user_timeout": 1000` in `OPTIONS`'
    docs: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
