# mysqli and PDO share this driver.
name: PHP's mysqlnd
databases: [mysql]
recognize:
  attributes: ['^_client_name=mysqlnd']
  errors: ['\bmysqli(_\w+|::\w+)\(\)', 'SQLSTATE\[HY000\] \[2002\]']
  packages: [native/mysqli, native/pdo_mysql, native/mysqlnd]
remedies:
  - cures: [hung, blocking, old-address, read-only]
    where: where your own code opens the connection
    snippet: |
      ini_set('mysqlnd.net_read_timeout', '{{client}}');
      try {
          $pdo = new PDO($dsn, $user, $password, [
              PDO::ATTR_TIMEOUT => 3,
              PDO::ATTR_PERSISTENT => false,
              PDO::ATTR_ERRMODE => PDO::ERRMODE_EXCEPTION,
          ]);
      } finally {
          ini_restore('mysqlnd.net_read_timeout');
      }
    timeouts:
      client: { seconds: 10, min: 5 }
    costs:
      - "Never set the read timeout in php.ini or for a framework's connection: Laravel and WordPress resend a write that timed out."
      - '`net_read_timeout` closes the connection, but the statement may still finish, so give migrations and reports their own connection.'
      - '`ATTR_TIMEOUT` also fails a connection to a server that is merely slow to accept it.'
      - Without `ATTR_PERSISTENT`, each request opens a connection.
      - '`ERRMODE_EXCEPTION` ends a request at its first unhandled error.'
      - Do not shorten `innodb_lock_wait_timeout` to match. It undoes only one statement, and the next request could commit the rest of the transaction.
    docs: https://www.php.net/manual/en/mysqlnd.config.php#ini.mysqlnd.net-read-timeout
