name: go-sql-driver/mysql
databases: [mysql]
recognize:
  attributes: ['^_client_name=Go-MySQL-Driver']
  errors: ['\[mysql\] .*\.go:\d']
  packages: [golang/github.com/go-sql-driver/mysql]
remedies:
  - cures: [hung, blocking, old-address, read-only]
    where: in the DSN, after `?` or `&`
    snippet: |-
      timeout={{connect}}s&readTimeout={{read}}s&writeTimeout={{read}}s&rejectReadOnly=true
    timeouts:
      connect: { seconds: 3, min: 2 }
      read: { seconds: 10, min: 2 }
    costs:
      - '`timeout` fails a connection that takes over {{connect}} s to open, as when a serverless database wakes up.'
      - '`readTimeout` and `writeTimeout` close a connection whose statement is silent for {{read}} s. The server may still finish the statement, so migrations and reports need their own pool.'
      - Do not shorten `innodb_lock_wait_timeout` to match. It undoes only one statement, and the next request could commit the rest of the transaction.
      - Outside a `sql.Tx`, `rejectReadOnly` sends a refused call again. Leave it out if one call commits several times, as `multiStatements` or a stored procedure can.
    docs: https://github.com/go-sql-driver/mysql#parameters
    tested: true
