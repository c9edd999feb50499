name: asyncpg
databases: [postgres]
recognize:
  errors: ['\basyncpg\.']
  packages: [pypi/asyncpg]
remedies:
  # After command_timeout, a connection still waits for the old server to confirm the cancellation.
  - cures: [hung, blocking, old-address, read-only]
    since: { pypi/asyncpg: '0.28' }
    where: where you create the pool
    snippet: |
      import socket

      async def detect_dead_server(connection):
          sock = connection._transport.get_extra_info("socket")
          if sock.family == socket.AF_UNIX:
              return
          sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, {{network_ms}})
          sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
          sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 2)
          sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 1)

      pool = await asyncpg.create_pool(
          url, target_session_attrs="read-write", timeout=3, init=detect_dead_server
      )
    server: |-
      ALTER ROLE app SET lock_timeout = '{{lock}}s';
      ALTER ROLE app SET idle_in_transaction_session_timeout = '60s';
      ALTER ROLE app SET tcp_keepalives_idle = 30;
      ALTER ROLE app SET tcp_keepalives_interval = 5;
    timeouts:
      lock: { seconds: 3, min: 2 }
      network: { seconds: 5, min: 3 }
    costs:
      - '`target_session_attrs` rejects a standby, so leave it out of the connections to read replicas.'
      - '`timeout` also fails a connection to a server that is merely slow to accept it.'
      - '`TCP_USER_TIMEOUT` spares slow queries, but ends a bulk load that is blocked for {{network}} s, so give such jobs their own connection.'
      - The keepalives send one packet for each idle connection every few seconds.
      - The socket options need Linux, and `_transport` is private, so check it after an upgrade.
      - '`lock_timeout` fails a statement that waits {{lock}} s for a lock, so migrations and bulk loads need their own role and settings. Never ignore that error in a transaction: `COMMIT` would then roll back silently.'
      - The server ends a transaction that is idle for 60 s, and a session that is unreachable for 75 s, which frees the locks and slots of discarded connections.
    docs: https://magicstack.github.io/asyncpg/current/api/index.html
