name: django-redis
databases: [redis]
wraps: [redis-py]
recognize:
  errors: ['\bdjango_redis[./]']
  packages: [pypi/django-redis]
remedies:
  # The settings of redis-py.yaml, which django-redis passes to its pool.
  - cures: [hung, blocking, old-address, read-only, duplicates]
    since: { pypi/redis: '4.4' }
    where: at the end of settings.py
    snippet: |-
      import redis
      CACHES["default"].setdefault("OPTIONS", {}).setdefault("CONNECTION_POOL_KWARGS", {}).update(
          socket_connect_timeout={{connect}},
          socket_timeout={{read}},
          retry=redis.retry.Retry(redis.backoff.NoBackoff(), 0, (redis.ReadOnlyError,)),
      )
    timeouts:
      connect: { seconds: 3, min: 1 }
      read: { seconds: 5, min: 1 }
    costs:
      - '`socket_connect_timeout` fails a connection that takes over {{connect}} s to open.'
      - '`socket_timeout` closes a connection that does not answer for {{read}} s. Queues, subscribers and blocking commands must not use `get_redis_connection()`, because a late reply is lost.'
      - '`retry` resends nothing, so one command fails on each broken or read-only connection. Remove `retry_on_timeout` and `retry_on_error`.'
    docs: https://github.com/jazzband/django-redis#connection-pools
