name: MySQL Connector/J
databases: [mysql]
recognize:
  attributes: ['^_client_name=MySQL Connector.J']
  errors: ['com\.mysql\.cj\.']
  packages: [maven/mysql-connector-j, maven/mysql-connector-java]
remedies:
  - cures: [hung, blocking, old-address]
    where: where you build the JDBC URL, at startup
    snippet: |
      java.security.Security.setProperty("networkaddress.cache.ttl", "1");
      url += (url.contains("?") ? "&" : "?")
          + "connectTimeout=3000&socketTimeout={{client_ms}}&autoReconnect=false";
    timeouts:
      client: { seconds: 10, min: 5 }
    costs:
      - The DNS setting applies to the whole JVM, and only if it precedes the first lookup.
      - '`connectTimeout` also fails a connection to a server that is merely slow to accept it.'
      - '`socketTimeout` closes the connection, but the statement may still finish, so give migrations and reports their own connection.'
      - '`autoReconnect=false` leaves reconnecting to the pool, so that no transaction continues on a new connection.'
      - Do not shorten `innodb_lock_wait_timeout` to match. It undoes only one statement, and the next request could commit the rest of the transaction.
    docs: https://dev.mysql.com/doc/connector-j/en/connector-j-connp-props-networking.html
