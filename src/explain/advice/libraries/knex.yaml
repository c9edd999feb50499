name: Knex
databases: [postgres]
wraps: [node-postgres]
recognize:
  errors: ['KnexTimeoutError', 'Knex: Timeout']
  packages: [npm/knex]
remedies:
  - cures: [hung, blocking, old-address, read-only]
    where: where you create the Knex instance
    snippet: |-
      function checkConnection(client, done) {
        const socket = client.connection.stream
        socket.setTimeout({{read_ms}}).on('timeout', () => {
          if (!client.readyForQuery) socket.destroy(new Error('The database did not answer'))
        })
        client.on('error', (error) => console.error(error.message))
        client.query('SHOW transaction_read_only', (error, result) => {
          if (result?.rows[0].transaction_read_only === 'off') return done()
          socket.destroy()
          return done(error ?? new Error('The database is read-only'))
        })
      }
      const knex = createKnex({
        client: 'pg',
        connection: {
          connectionString: process.env.DATABASE_URL,
          connectionTimeoutMillis: {{connect_ms}},
        },
        pool: { afterCreate: checkConnection },
      })
    server: |-
      ALTER ROLE app SET lock_timeout = '{{lock}}s';
      ALTER ROLE app SET client_connection_check_interval = '1s';
      ALTER ROLE app SET idle_in_transaction_session_timeout = '60s';
      ALTER ROLE app SET tcp_keepalives_idle = 30;
      ALTER ROLE app SET tcp_keepalives_interval = 5;
    timeouts:
      connect: { seconds: 3, min: 2 }
      read: { seconds: 10, min: 2 }
      lock: { seconds: 8, min: 1 }
    costs:
      - The socket timeout closes a connection whose query or cursor is silent for {{read}} s. Remove `query_timeout`, which leaves its transaction open for the next request.
      - The read-only check refuses a standby, so leave it out for read replicas. Behind PgBouncer, it does not check later server connections.
      - '`connectionTimeoutMillis` fails a connection that takes over {{connect}} s to open, as when a serverless database wakes up.'
      - '`lock_timeout` fails a statement that waits {{lock}} s for a lock, so migrations and bulk loads need their own role and settings. Never ignore that error in a transaction: `COMMIT` would then roll back silently.'
      - '`client_connection_check_interval` (Postgres 14) stops a slow statement once its client has given up, so reports need their own pool.'
      - The server ends a transaction that is idle for 60 s, and a session that is unreachable for 75 s, which frees the locks and slots of discarded connections.
    docs: https://knexjs.org/guide/#aftercreate
    tested: true
