name: psycopg_pool
databases: [postgres]
wraps: [psycopg]
recognize:
  errors: ['\bpsycopg_pool\.', 'error connecting in .pool-\d']
  packages: [pypi/psycopg-pool]
advice:
  read-only:
    set: '`max_lifetime=10`'
    docs: https://www.psycopg.org/psycopg3/docs/api/pool.html#psycopg_pool.ConnectionPool
    tested: true
  # The backoff doubles until reconnect_timeout. After that, the next request starts a new attempt.
  stays-down:
    set: '`reconnect_timeout=5, timeout=5`'
    docs: https://www.psycopg.org/psycopg3/docs/api/pool.html#psycopg_pool.ConnectionPool
    tested: true
