name: ioredis
databases: [redis]
recognize:
  attributes: ['^lib-name=ioredis']
  errors: ['\[ioredis\]', 'MaxRetriesPerRequestError']
  packages: [npm/ioredis]
advice:
  hung:
    set: '`socketTimeout: 5000`, or more than your longest blocking command'
    docs: https://redis.github.io/ioredis/interfaces/CommonRedisOptions.html
    tested: true
  old-address:
    set: '`connectTimeout: 3000`'
    docs: https://redis.github.io/ioredis/interfaces/CommonRedisOptions.html
    tested: true
  read-only:
    set: "`reconnectOnError: (error) => error.message.includes('READONLY')`"
    docs: https://github.com/redis/ioredis#reconnect-on-error
    tested: true
  stays-down:
    set: '`retryStrategy: (times) => Math.min(times * 50, 2000)`'
    docs: https://github.com/redis/ioredis#auto-reconnect
  duplicates:
    set: '`autoResendUnfulfilledCommands: false`'
    docs: https://github.com/redis/ioredis#auto-reconnect
    tested: true
  blocking:
    set: '`commandTimeout: 200`. Blocking commands need a client of their own'
    docs: https://redis.github.io/ioredis/interfaces/CommonRedisOptions.html
