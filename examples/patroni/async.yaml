# Patroni's defaults: asynchronous replication, and a leader lock that expires after 30 s.
compose: ./docker-compose.yml
regions:
  us-east-1: [patroni1, etcd1]
  eu-central-1: [patroni2, etcd2]
  ap-southeast-2: [patroni3, etcd3]
workload: postgres://postgres:${PGPASSWORD}@patroni1,patroni2,patroni3/postgres
