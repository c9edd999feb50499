# mysql2 has the API of mysqljs/mysql, which documents query timeouts and destroy().
name: mysql2
databases: [mysql]
recognize:
  attributes: ['^_client_name=Node-MySQL-2']
  errors: ['node_modules/mysql2/']
  packages: [npm/mysql2]
advice:
  # The timeout alone fails the query, but leaves its connection waiting.
  hung:
    code: 'Give each query `timeout: 10_000`, and call `connection.destroy()` after an error'
    docs: https://github.com/mysqljs/mysql#timeouts
    tested: true
  old-address:
    set: '`connectTimeout: 3000`'
    docs: https://sidorares.github.io/node-mysql2/docs/examples/connections/create-pool#pooloptions
    tested: true
  read-only:
    code: 'Call `connection.destroy()` after error 1290, as `pool.query` does in mysql2 3.27'
    docs: https://github.com/mysqljs/mysql#pooling-connections
    tested: true
