name: node-redis
databases: [redis]
recognize:
  attributes: ['^lib-name=node-redis']
  errors: ['SocketClosedUnexpectedlyError', '@redis/client/']
  packages: [npm/@redis/client]
remedies:
  # `socketTimeout` does not expire while the app keeps sending, and a command timeout keeps its connection.
  - cures: [exited, hung, blocking, old-address, read-only, stays-down]
    since: { npm/@redis/client: '5' }
    where: where you create the client, before `connect()`
    snippet: |-
      const client = createClient({
        url,
        disableOfflineQueue: true,
        socket: { connectTimeout: {{connect_ms}}, reconnectStrategy: 500 },
      })
      client.on('error', (error) => console.error(error.message))
      function reconnect() {
        if (!client.isReady) return
        client.destroy()
        client.connect().catch((error) => console.error(error.message))
      }
      setInterval(() => {
        const timer = setTimeout(reconnect, {{read_ms}})
        client
          .persist('no-such-key') // This changes nothing, but a replica refuses it.
          .catch((error) => error.message.includes('READONLY') && reconnect())
          .finally(() => clearTimeout(timer))
      }, 1000).unref()
    timeouts:
      connect: { seconds: 3, min: 1 }
      read: { seconds: 5, min: 1 }
    costs:
      - '`connectTimeout` fails a connection that takes over {{connect}} s to open.'
      - '`disableOfflineQueue` fails commands while the client reconnects, which it tries twice a second.'
      - The timer closes a connection that does not answer for {{read}} s, or whose event loop is blocked for that long. Queues, blocking commands and slow scripts need their own client, because a late reply is lost.
      - The check sends one command a second, and rejects a replica, so leave it out for read replicas.
    docs: https://github.com/redis/node-redis/blob/master/docs/client-configuration.md
    tested: true
  # After a reconnection, node-redis 4 runs a transaction without its WATCH, so it must not get the timer.
  - cures: [exited]
    where: where you create the client, before `connect()`
    snippet: |-
      client.on('error', (error) => console.error(error.message))
    costs:
      - The client then reconnects, which ends a `WATCH` unnoticed. If you use `WATCH`, upgrade to node-redis 5 first.
    docs: https://github.com/redis/node-redis#events
