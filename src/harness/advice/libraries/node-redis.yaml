name: node-redis
databases: [redis]
recognize:
  attributes: ['^lib-name=node-redis']
  errors: ['SocketClosedUnexpectedlyError', '@redis/client/']
  packages: [npm/@redis/client]
advice:
  exited:
    code: "Add a listener with `client.on('error', \u2026)`"
    docs: https://github.com/redis/node-redis#events
    tested: true
  # socketTimeout does not expire while the app keeps sending commands.
  hung:
    code: 'Pass `commandOptions: { timeout: 5000, rejectInFlight: true }` (6.4), and call `destroy()` and `connect()` after a `TimeoutReadError`'
    docs: https://github.com/redis/node-redis/blob/master/docs/command-options.md
    tested: true
  old-address:
    set: '`socket: { connectTimeout: 3000 }`'
    docs: https://github.com/redis/node-redis/blob/master/docs/client-configuration.md
    tested: true
  read-only:
    code: 'Call `destroy()` and `connect()` after a `READONLY` error'
    docs: https://github.com/redis/node-redis#disconnecting
    tested: true
  stays-down:
    set: '`socket: { reconnectStrategy: (retries) => Math.min(retries * 50, 2000) }`'
    docs: https://github.com/redis/node-redis/blob/master/docs/client-configuration.md
