name: redis-py
databases: [redis]
recognize:
  attributes: ['^lib-name=redis-py']
  errors: ['\bredis\.exceptions\.']
  packages: [pypi/redis]
remedies:
  # A listed error closes its connection. Even one retry would resend a whole pipeline. Under WATCH, a listed
  # TimeoutError would become a WatchError, after which `transaction()` repeats a transaction that may have run.
  - cures: [hung, blocking, old-address, read-only, duplicates]
    since: { pypi/redis: '4.4' }
    where: in the arguments of `redis.Redis()` or `from_url()`, or of your `ConnectionPool` if you pass one, unless that client blocks or subscribes
    snippet: |-
      socket_connect_timeout={{connect}},
      socket_timeout={{read}},
      retry=redis.retry.Retry(redis.backoff.NoBackoff(), 0, (redis.ReadOnlyError,)),
    timeouts:
      connect: { seconds: 3, min: 1 }
      read: { seconds: 5, min: 1 }
    costs:
      - '`socket_connect_timeout` fails a connection that takes over {{connect}} s to open.'
      - '`socket_timeout` closes a connection that does not answer for {{read}} s. Queues, subscribers, blocking commands and slow scripts need their own client, because a late reply is lost.'
      - '`retry` resends nothing, so one command fails on each broken or read-only connection. Remove `retry_on_timeout` and `retry_on_error`.'
      - With `redis.asyncio`, use `redis.asyncio.retry.Retry` instead.
    docs: https://redis.readthedocs.io/en/stable/retry.html
    tested: true
  # `socket_timeout` would end each idle BLPOP or subscription with an error, and lose a reply that was on its way.
  - cures: [hung, blocking, old-address, read-only]
    workers: true
    since: { pypi/redis: '4.4' }
    where: in the arguments of `redis.Redis()` or `from_url()`, and import `socket`
    snippet: |-
      socket_connect_timeout={{connect}},
      socket_timeout=None,
      socket_keepalive=True,
      socket_keepalive_options={
          socket.TCP_KEEPIDLE: 2,
          socket.TCP_KEEPINTVL: 1,
          socket.TCP_USER_TIMEOUT: {{network_ms}},
      },
      retry=redis.retry.Retry(redis.backoff.NoBackoff(), 0, (redis.ReadOnlyError,)),
    timeouts:
      connect: { seconds: 3, min: 1 }
      network: { seconds: 5, min: 3 }
    costs:
      - '`socket_connect_timeout` fails a connection that takes over {{connect}} s to open.'
      - The keepalive options (Linux only) close a connection after a network stall of {{network}} s. Unlike `socket_timeout`, which recent versions set by default, they spare blocking commands and subscribers.
      - '`retry` resends nothing, so the worker must catch `redis.RedisError` and continue.'
      - '`BLPOP` loses a job whose reply is lost. `BLMOVE` or a stream keeps it.'
    docs: https://redis.readthedocs.io/en/stable/connections.html
