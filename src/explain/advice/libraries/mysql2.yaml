name: mysql2
databases: [mysql]
recognize:
  attributes: ['^_client_name=Node-MySQL-2']
  errors: ['node_modules/mysql2/']
  packages: [npm/mysql2]
remedies:
  # A query's own `timeout` leaves its connection and its transaction open.
  - cures: [hung, blocking, old-address]
    where: where you create the pool
    snippet: |-
      const pool = createPool({ uri, connectTimeout: {{connect_ms}} })
      pool.on('connection', (connection) => {
        const socket = connection.stream
        socket.setTimeout({{read_ms}}).on('timeout', () => {
          if (connection['_command']) socket.destroy(new Error('The database did not answer'))
        })
      })
    timeouts:
      connect: { seconds: 3, min: 2 }
      read: { seconds: 10, min: 2 }
    costs:
      - The socket timeout closes a connection whose statement is silent for {{read}} s. The server may still finish the statement, so migrations and reports need their own pool.
      - '`connectTimeout` fails a connection that takes over {{connect}} s to open, as when a serverless database wakes up.'
      - Do not shorten `innodb_lock_wait_timeout` to match. It undoes only one statement, and the next request could commit the rest of the transaction.
    docs: https://sidorares.github.io/node-mysql2/docs/examples/connections/create-pool
    tested: true
  - cures: [read-only]
    where: in the `catch` block of code that uses `pool.getConnection()`, after its rollback
    snippet: |-
      if ([1290, 1792, 1836].includes(error.errno)) connection.destroy()
    costs:
      - One write fails on each read-only connection. `pool.query` discards such a connection automatically in mysql2 3.27.
    docs: https://github.com/mysqljs/mysql#pooling-connections
