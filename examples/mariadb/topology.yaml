# One MariaDB server per region, with semi-synchronous replication.
compose: ./docker-compose.yml
regions:
  us-east-1: [mariadb1]
  eu-central-1: [mariadb2]
  ap-southeast-2: [mariadb3, monitor]
workload: mariadb://shop:${MARIADB_PASSWORD}@mariadb1,mariadb2,mariadb3/shop
objectives: { rto: 45s, rpo: 0s }
diagnosis:
  patterns:
    - { match: 'failed \d+ checks', phase: failure detection }
    - { match: 'promoting \S+ at transaction', phase: election }
