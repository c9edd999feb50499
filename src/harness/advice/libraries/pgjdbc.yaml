name: pgJDBC
databases: [postgres]
recognize:
  attributes: ['^application_name=PostgreSQL JDBC Driver']
  errors: ['org\.postgresql\.']
  packages: [maven/postgresql]
advice:
  hung:
    set: '`socketTimeout=10` in the URL, or more than your slowest query'
    docs: https://jdbc.postgresql.org/documentation/use/#connection-parameters
    tested: true
  old-address:
    set: '`connectTimeout=3` in the URL, and the JVM option `-Dsun.net.inetaddr.ttl=1`'
    docs: https://docs.oracle.com/javase/8/docs/technotes/guides/net/properties.html
    tested: true
  blocking:
    set: '`connectTimeout=1&socketTimeout=2` in the URL, or more than your slowest query'
    docs: https://jdbc.postgresql.org/documentation/use/#connection-parameters
