name: SQLAlchemy
databases: [postgres, mysql]
wraps: [psycopg2, psycopg, asyncpg, mysqlclient]
recognize:
  # Its messages start with the class of the driver's error, in parentheses.
  errors: ['sqlalchemy\.exc\.', 'sqlalche\.me/e/', '\((psycopg2?|pymysql|MySQLdb)\.[\w.]+\) ']
  packages: [pypi/sqlalchemy]
advice:
  read-only:
    set: '`pool_recycle=10`'
    docs: https://docs.sqlalchemy.org/en/20/core/pooling.html#setting-pool-recycle
    tested: true
  stays-down:
    code: 'Call `rollback()` or `close()` on a long-lived session or connection after an error'
    docs: https://docs.sqlalchemy.org/en/20/errors.html#error-8s2b
