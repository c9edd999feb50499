# mysqli and PDO share this driver.
name: PHP's mysqlnd
databases: [mysql]
recognize:
  attributes: ['^_client_name=mysqlnd']
  errors: ['\bmysqli(_\w+|::\w+)\(\)', 'SQLSTATE\[HY000\] \[2002\]']
  packages: [native/mysqli, native/pdo_mysql, native/mysqlnd]
advice:
  hung:
    set: '`mysqlnd.net_read_timeout = 5` in php.ini. It must exceed your slowest query'
    docs: https://www.php.net/manual/en/mysqlnd.config.php#ini.mysqlnd.net-read-timeout
    tested: true
  old-address:
    set: '`default_socket_timeout = 2` in php.ini, which also limits other sockets. PDO needs `PDO::ATTR_TIMEOUT` instead'
    docs: https://www.php.net/manual/en/filesystem.configuration.php#ini.default-socket-timeout
    tested: true
  read-only:
    set: '`mysqli.allow_persistent = Off` in php.ini, or `PDO::ATTR_PERSISTENT` to false'
    docs: https://www.php.net/manual/en/mysqli.configuration.php#ini.mysqli.allow-persistent
  # mysqlnd itself never retries.
  duplicates:
    code: Do not repeat a write after error 2006, as WordPress's `wpdb` does, unless it has a unique key
    docs: https://dev.mysql.com/doc/refman/8.4/en/gone-away.html
  blocking:
    set: '`MYSQLI_OPT_CONNECT_TIMEOUT` or `PDO::ATTR_TIMEOUT` to 1, and `mysqlnd.net_read_timeout = 2`, or more than your slowest query'
    docs: https://www.php.net/manual/en/mysqlnd.config.php#ini.mysqlnd.net-read-timeout
