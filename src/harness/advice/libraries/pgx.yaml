name: pgx
databases: [postgres]
recognize:
  errors: ['failed to connect to `(host|user)=']
  packages: [golang/github.com/jackc/pgx]
advice:
  # A context's deadline frees the request too, but pgx keeps the socket for another 15 s.
  hung:
    code: 'Give `config.DialFunc` a `net.Dialer` with a `Timeout` of 3 s and keepalives, whose `Control` sets `TCP_USER_TIMEOUT` to `5000`'
    docs: https://pkg.go.dev/github.com/jackc/pgx/v5/pgconn#Config
    tested: true
  old-address:
    set: '`connect_timeout=3` in the URL'
    docs: https://pkg.go.dev/github.com/jackc/pgx/v5/pgconn#ParseConfig
    tested: true
  read-only:
    set: "the pool's connection lifetime, as in `db.SetConnMaxLifetime(10 * time.Second)`"
    docs: https://pkg.go.dev/database/sql#DB.SetConnMaxLifetime
    tested: true
