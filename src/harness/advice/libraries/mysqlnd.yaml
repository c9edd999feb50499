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
  old-address:
    set: '`default_socket_timeout = 2` in php.ini, which also limits other sockets, or `PDO::ATTR_TIMEOUT` to 2'
    docs: https://www.php.net/manual/en/filesystem.configuration.php
  read-only:
    set: '`mysqli.allow_persistent = Off` in php.ini, or `PDO::ATTR_PERSISTENT` to false'
    docs: https://www.php.net/manual/en/mysqli.configuration.php
