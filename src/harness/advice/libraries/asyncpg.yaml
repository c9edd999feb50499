name: asyncpg
databases: [postgres]
recognize:
  errors: ['\basyncpg\.']
  packages: [pypi/asyncpg]
advice:
  # After the timeout, the connection waits for the server to confirm the cancellation.
  hung:
    code: 'Pass `command_timeout=10`, and call `connection.terminate()` after a `TimeoutError`'
    docs: https://magicstack.github.io/asyncpg/current/api/index.html
  old-address:
    set: 'the connection argument `timeout=3`'
    docs: https://magicstack.github.io/asyncpg/current/api/index.html
  read-only:
    set: '`max_queries=50` in `create_pool`, or as many queries as a connection runs in 10 s'
    docs: https://magicstack.github.io/asyncpg/current/api/index.html
