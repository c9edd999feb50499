name: psycopg
databases: [postgres]
recognize:
  errors: ['\bpsycopg\.']
  packages: [pypi/psycopg]
advice:
  hung:
    set: '`tcp_user_timeout=5000&keepalives_idle=5&keepalives_interval=1` in the URL'
    docs: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
    tested: true
  old-address:
    set: '`connect_timeout=3` in the URL'
    docs: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
    tested: true
  read-only:
    code: 'Close a connection after `ReadOnlySqlTransaction`'
    docs: https://www.psycopg.org/psycopg3/docs/api/errors.html
  stays-down:
    code: 'Open a new connection after `OperationalError`, and keep trying'
    docs: https://www.psycopg.org/psycopg3/docs/api/errors.html
  blocking:
    set: '`connect_timeout=2&tcp_user_timeout=1000` in the URL'
    docs: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
