name: pgJDBC
databases: [postgres]
recognize:
  attributes: ['^application_name=PostgreSQL JDBC Driver']
  errors: ['org\.postgresql\.']
  packages: [maven/postgresql]
advice:
  hung:
    set: '`connectTimeout=2&socketTimeout=5` in the URL. The second must exceed your slowest query'
    docs: https://jdbc.postgresql.org/documentation/use/#connection-parameters
  old-address:
    set: '`connectTimeout=2` in the URL, and the JVM option `-Dsun.net.inetaddr.ttl=1`'
    docs: https://docs.oracle.com/en/java/javase/21/core/java-networking.html
