name: SQLAlchemy
databases: [postgres, mysql]
wraps: [psycopg2, psycopg, asyncpg, mysqlclient]
recognize:
  errors: ['sqlalchemy\.exc\.', 'sqlalche\.me/e/']
  packages: [pypi/sqlalchemy]
advice:
  read-only:
    set: '`pool_recycle=10`'
    docs: https://docs.sqlalchemy.org/en/20/core/pooling.html#setting-pool-recycle
    tested: true
  stays-down:
    code: 'Call `rollback()` or `close()` on a long-lived session or connection after an error'
    docs: https://docs.sqlalchemy.org/en/20/errors.html#error-8s2b
