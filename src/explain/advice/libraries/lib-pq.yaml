name: lib/pq
databases: [postgres]
recognize:
  errors: ['\bpq: ']
  packages: [golang/github.com/lib/pq]
remedies:
  - cures: [old-address, read-only]
    since: { golang/github.com/lib/pq: '1.11' }
    where: in the service's environment
    snippet: |
      PGTARGETSESSIONATTRS=read-write
      PGCONNECT_TIMEOUT=3
    costs:
      - '`PGTARGETSESSIONATTRS` rejects a standby, so add `target_session_attrs=any` to the URLs of read replicas.'
      - '`PGCONNECT_TIMEOUT` also fails a connection to a server that is merely slow to accept it.'
    docs: https://pkg.go.dev/github.com/lib/pq
  - cures: [old-address, read-only]
    where: in the service's environment
    snippet: |
      PGOPTIONS=--transaction_read_only=off
      PGCONNECT_TIMEOUT=3
    costs:
      - '`PGOPTIONS` makes a standby refuse the connection; keep any options that it already has. If the service uses read replicas or PgBouncer, use `target_session_attrs` of lib/pq 1.11 instead.'
      - '`PGCONNECT_TIMEOUT` also fails a connection to a server that is merely slow to accept it.'
    docs: https://pkg.go.dev/github.com/lib/pq
  # A context's deadline only sends a cancel request, and the query keeps waiting for the old server's reply.
  - cures: [hung, blocking]
    since: { golang/github.com/lib/pq: '1.10.9' }
    where: in your code and call it instead of `sql.Open`, because no setting ends a hung query
    snippet: |
      type dialer struct{ net.Dialer }

      func (d *dialer) DialTimeout(network, address string, _ time.Duration) (net.Conn, error) {
          return d.Dial(network, address)
      }

      func setUserTimeout(_, _ string, socket syscall.RawConn) error {
          return socket.Control(func(fd uintptr) {
              unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, {{network_ms}})
          })
      }

      func open(url string) (*sql.DB, error) {
          connector, err := pq.NewConnector(url)
          if err != nil {
              return nil, err
          }
          probes := net.KeepAliveConfig{Enable: true, Idle: 2 * time.Second, Interval: time.Second}
          tcp := net.Dialer{Timeout: 3 * time.Second, KeepAliveConfig: probes, Control: setUserTimeout}
          connector.Dialer(&dialer{tcp})
          return sql.OpenDB(connector), nil
      }
    server: |-
      ALTER ROLE app SET lock_timeout = '{{lock}}s';
      ALTER ROLE app SET idle_in_transaction_session_timeout = '60s';
      ALTER ROLE app SET tcp_keepalives_idle = 30;
      ALTER ROLE app SET tcp_keepalives_interval = 5;
    timeouts:
      lock: { seconds: 3, min: 2 }
      network: { seconds: 5, min: 3 }
    costs:
      - '`Timeout` also fails a connection to a server that is merely slow to accept it.'
      - '`TCP_USER_TIMEOUT` (Linux only) spares slow queries, but ends a bulk load that is blocked for {{network}} s, so give such jobs their own connection.'
      - The keepalives need Go 1.23, and send one packet for each idle connection every few seconds.
      - '`lock_timeout` fails a statement that waits {{lock}} s for a lock, so migrations and bulk loads need their own role and settings. Never ignore that error in a transaction: `COMMIT` would then roll back silently.'
      - The server ends a transaction that is idle for 60 s, and a session that is unreachable for 75 s, which frees the locks and slots of discarded connections.
    docs: https://pkg.go.dev/github.com/lib/pq#Connector.Dialer
