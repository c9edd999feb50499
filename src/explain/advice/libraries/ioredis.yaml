name: ioredis
databases: [redis]
recognize:
  attributes: ['^lib-name=ioredis']
  errors: ['\[ioredis\]', 'MaxRetriesPerRequestError']
  packages: [npm/ioredis]
remedies:
  # Without `maxRetriesPerRequest: 0`, ioredis 5 never settles a command that it does not resend.
  - cures: [hung, blocking, old-address, read-only, stays-down, duplicates]
    since: { npm/ioredis: '5.4.2' }
    where: in the options of `new Redis()`, unless that client blocks, subscribes, uses `WATCH` or belongs to a job queue
    snippet: |-
      connectTimeout: {{connect_ms}},
      socketTimeout: {{read_ms}},
      autoResendUnfulfilledCommands: false,
      maxRetriesPerRequest: 0,
      retryStrategy: (attempts) => Math.min(attempts * 50, 500),
      reconnectOnError: (error) => error.message.includes('READONLY'),
    timeouts:
      connect: { seconds: 3, min: 1 }
      read: { seconds: 5, min: 1 }
    costs:
      - '`connectTimeout` fails a connection that takes over {{connect}} s to open.'
      - '`socketTimeout` closes a connection that does not answer for {{read}} s, or whose event loop is blocked for that long. Queues, blocking commands and slow scripts need their own client, because a late reply is lost.'
      - Commands fail when their connection closes, instead of being resent, so your code must handle each rejection.
      - During an outage, the client reconnects twice a second, and after each `READONLY` error.
      - 'A reconnection ends a `WATCH` unnoticed, so run each such transaction on its own `redis.duplicate({ retryStrategy: null })`, which never reconnects.'
    docs: https://github.com/redis/ioredis#auto-reconnect
    tested: true
