name: mysqlclient or PyMySQL
databases: [mysql]
recognize:
  attributes: ['^_client_name=pymysql']
  errors: ['\bMySQLdb\.', '\bpymysql\.err\.']
  packages: [pypi/mysqlclient, pypi/pymysql]
advice:
  hung:
    set: 'the connection arguments `read_timeout=10, write_timeout=10`, or more than your slowest query'
    docs: https://pymysql.readthedocs.io/en/latest/modules/connections.html
  old-address:
    set: 'the connection argument `connect_timeout=3`'
    docs: https://pymysql.readthedocs.io/en/latest/modules/connections.html
  blocking:
    set: 'the connection arguments `connect_timeout=1, read_timeout=1`, or more than your slowest query'
    docs: https://pymysql.readthedocs.io/en/latest/modules/connections.html
