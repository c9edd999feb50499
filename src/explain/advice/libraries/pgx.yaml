name: pgx
databases: [postgres]
recognize:
  errors: ['failed to connect to `(host|user)=']
  packages: [golang/github.com/jackc/pgx]
remedies:
  # A context's deadline frees the request too, but pgx keeps the socket for another 15 s.
  - cures: [hung, blocking, old-address, read-only]
    where: after `pgx.ParseConfig()`, or on the `ConnConfig` of a pgxpool; it needs Go 1.23 and golang.org/x/sys/unix
    snippet: |-
      config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
      config.ConnectTimeout = {{connect}} * time.Second
      dialer := net.Dialer{Timeout: config.ConnectTimeout}
      dialer.KeepAliveConfig = net.KeepAliveConfig{
        Enable: true, Idle: {{keepalive}} * time.Second, Interval: time.Second,
      }
      dialer.Control = func(_, _ string, socket syscall.RawConn) error {
        return socket.Control(func(fd uintptr) {
          unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, {{tcp_ms}})
        })
      }
      config.DialFunc = dialer.DialContext
    server: |-
      ALTER ROLE app SET lock_timeout = '{{lock}}s';
      ALTER ROLE app SET idle_in_transaction_session_timeout = '60s';
      ALTER ROLE app SET tcp_keepalives_idle = 30;
      ALTER ROLE app SET tcp_keepalives_interval = 5;
    timeouts:
      connect: { seconds: 3, min: 2 }
      tcp: { seconds: 5, min: 2 }
      keepalive: { seconds: 2, min: 1 }
      lock: { seconds: 3, min: 1 }
    costs:
      - '`ValidateConnect` refuses a standby, so leave it out for read replicas. Behind PgBouncer, it does not check later server connections.'
      - '`ConnectTimeout` fails a connection that takes over {{connect}} s to open, as when a serverless database wakes up.'
      - '`TCP_USER_TIMEOUT` (Linux only) and the keepalives close a connection after a network stall of {{tcp}} s. They spare a slow query, but not a large `COPY` or batch that the server stops reading for that long.'
      - '`lock_timeout` fails a statement that waits {{lock}} s for a lock, so migrations and bulk loads need their own role and settings. Never ignore that error in a transaction: `COMMIT` would then roll back silently.'
      - The server ends a transaction that is idle for 60 s, and a session that is unreachable for 75 s, which frees the locks and slots of discarded connections.
    docs: https://pkg.go.dev/github.com/jackc/pgx/v5/pgconn#Config
    tested: true
