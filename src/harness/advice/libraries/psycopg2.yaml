name: psycopg2
databases: [postgres]
recognize:
  errors: ['\bpsycopg2\.']
  packages: [pypi/psycopg2, pypi/psycopg2-binary]
advice:
  hung: &timeouts
    set: the connection parameters `connect_timeout=3 tcp_user_timeout=5000 keepalives_idle=5 keepalives_interval=1`
    docs: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
    tested: true
  old-address: *timeouts
  read-only:
    set: the pool's connection lifetime to 5 s. Without such a setting, the code must close a connection after `ReadOnlySqlTransaction`
    docs: https://www.psycopg.org/docs/errors.html
  stays-down:
    code: Open a new connection after `OperationalError` or `InterfaceError`, and keep trying
    docs: https://www.psycopg.org/docs/connection.html#connection.closed
  blocking:
    set: 'the connection parameters `connect_timeout=2 tcp_user_timeout=1000`'
    docs: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
