name: MySQL Connector/J
databases: [mysql]
recognize:
  attributes: ['^_client_name=MySQL Connector.J']
  errors: ['com\.mysql\.cj\.']
  packages: [maven/mysql-connector-j, maven/mysql-connector-java]
advice:
  hung:
    set: '`socketTimeout=10000` in the URL, or more than your slowest query'
    docs: https://dev.mysql.com/doc/connector-j/en/connector-j-connp-props-networking.html
  old-address:
    set: '`connectTimeout=3000` in the URL, and the JVM option `-Dsun.net.inetaddr.ttl=1`'
    docs: https://dev.mysql.com/doc/connector-j/en/connector-j-connp-props-networking.html
  blocking:
    set: '`connectTimeout=1000&socketTimeout=2000` in the URL, or more than your slowest query'
    docs: https://dev.mysql.com/doc/connector-j/en/connector-j-connp-props-networking.html
