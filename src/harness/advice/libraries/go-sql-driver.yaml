name: go-sql-driver/mysql
databases: [mysql]
recognize:
  attributes: ['^_client_name=Go-MySQL-Driver']
  errors: ['\[mysql\] .*\.go:\d']
  packages: [golang/github.com/go-sql-driver/mysql]
advice:
  hung:
    set: '`readTimeout=10s&writeTimeout=10s` in the DSN, or more than your slowest query'
    docs: https://github.com/go-sql-driver/mysql#readtimeout
    tested: true
  old-address:
    set: '`timeout=3s` in the DSN'
    docs: https://github.com/go-sql-driver/mysql#timeout
    tested: true
  read-only:
    set: '`rejectReadOnly=true` in the DSN'
    docs: https://github.com/go-sql-driver/mysql#rejectreadonly
    tested: true
  blocking:
    set: '`timeout=1s&readTimeout=2s&writeTimeout=2s` in the DSN, or more than your slowest query'
    docs: https://github.com/go-sql-driver/mysql#readtimeout
