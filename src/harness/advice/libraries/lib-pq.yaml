name: lib/pq
databases: [postgres]
recognize:
  errors: ['\bpq: ']
  packages: [golang/github.com/lib/pq]
advice:
  # A context's deadline only sends a cancel request, and the query keeps waiting for the old server's reply.
  hung:
    code: Give `Connector.Dialer` a dialer that sets `TCP_USER_TIMEOUT` to 5 s, with keepalives
    docs: https://pkg.go.dev/github.com/lib/pq#Connector.Dialer
  old-address:
    set: '`connect_timeout=2` in the URL, or the variable `PGCONNECT_TIMEOUT=2`'
    docs: https://pkg.go.dev/github.com/lib/pq
    tested: true
  read-only:
    set: "the pool's connection lifetime to 5 s, or else its idle connections to 0. If the app has neither setting, its code must call `db.SetConnMaxLifetime`"
    docs: https://pkg.go.dev/database/sql#DB.SetConnMaxLifetime
    tested: true
  unlimited:
    set: "the pool's size, as in `db.SetMaxOpenConns(20)`"
    docs: https://pkg.go.dev/database/sql#DB.SetMaxOpenConns
