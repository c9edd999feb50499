name: mysqlclient or PyMySQL
databases: [mysql]
recognize:
  attributes: ['^_client_name=pymysql']
  errors: ['\bMySQLdb\.', '\bpymysql\.err\.']
  packages: [pypi/mysqlclient, pypi/pymysql]
remedies:
  - cures: [hung, blocking, old-address]
    where: in the arguments of `connect`
    snippet: |
      connect_timeout=3,
      read_timeout={{client}},
      write_timeout={{client}},
    timeouts:
      client: { seconds: 10, min: 5 }
    costs:
      - '`connect_timeout` also fails a connection to a server that is merely slow to accept it.'
      - '`read_timeout` closes the connection, but the statement may still finish, so give migrations and reports their own connection.'
      - '`write_timeout` ends an upload that stalls for {{client}} s.'
      - Do not shorten `innodb_lock_wait_timeout` to match. It undoes only one statement, and the next request could commit the rest of the transaction.
      - Never reconnect with `ping()` inside a transaction, because its remaining statements would commit alone.
    docs: https://pymysql.readthedocs.io/en/latest/modules/connections.html
