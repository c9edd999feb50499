name: lib/pq
databases: [postgres]
recognize:
  errors: ['\bpq: ']
  packages: [golang/github.com/lib/pq]
advice:
  # A context's deadline only sends a cancel request, and the query keeps waiting for the old server's reply.
  hung:
    code: Use pgx with a deadline on each query, or give `Connector.Dialer` connections with a read timeout
    docs: https://pkg.go.dev/github.com/lib/pq#Connector.Dialer
  old-address:
    set: '`connect_timeout=2` in the URL, or the variable `PGCONNECT_TIMEOUT=2`'
    docs: https://pkg.go.dev/github.com/lib/pq
  read-only:
    set: "the pool's connection lifetime to 5 s. If the app has no setting in seconds, its code must call `db.SetConnMaxLifetime`"
    docs: https://pkg.go.dev/database/sql#DB.SetConnMaxLifetime
