name: HikariCP
databases: [postgres]
wraps: [pgjdbc]
recognize:
  errors: ['com\.zaxxer\.hikari', 'HikariPool-\d']
  packages: [maven/hikaricp]
advice:
  # maxLifetime is at least 30 s. Without the option, a busy connection is never tested.
  read-only:
    set: "`connectionTestQuery` to `SELECT 1/(current_setting('transaction_read_only')='off')::int`, and the JVM option `-Dcom.zaxxer.hikari.aliveBypassWindowMs=0`"
    docs: https://github.com/brettwooldridge/HikariCP#frequently-used
    tested: true
