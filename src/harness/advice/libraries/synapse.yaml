# Synapse has a pool of its own, and passes database.args to the driver.
name: Synapse's pool
databases: [postgres]
wraps: [psycopg2]
recognize:
  errors: ['\bsynapse[./](storage|http|access)\b']
  packages: [pypi/matrix-synapse]
advice:
  read-only:
    set: '`database.txn_limit: 10`, or as many transactions as a connection runs in 3 s'
    docs: https://element-hq.github.io/synapse/latest/usage/configuration/config_documentation.html#database
    tested: true
