# Synapse has a pool of its own, and passes database.args to the driver.
name: Synapse's pool
databases: [postgres]
wraps: [psycopg2]
recognize:
  errors: ['\bsynapse[./](storage|http|access)\b']
  packages: [pypi/matrix-synapse]
remedies:
  # Synapse sets its own statement timeout, and migrates its schema under the same role.
  - cures: [hung, blocking, old-address, read-only]
    where: under `database.args` in homeserver.yaml
    snippet: |
      target_session_attrs: read-write
      connect_timeout: 3
      tcp_user_timeout: {{network_ms}}
      keepalives_idle: 2
      keepalives_interval: 1
    timeouts:
      network: { seconds: 5, min: 3 }
    costs:
      - '`target_session_attrs` rejects a standby, so leave it out of the connections to read replicas.'
      - '`connect_timeout` also fails a connection to a server that is merely slow to accept it.'
      - '`tcp_user_timeout` closes a connection after a network stall of {{network}} s, and spares slow queries.'
      - The keepalives send one packet for each idle connection every few seconds.
    docs: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
