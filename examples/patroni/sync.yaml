# Each commit waits for a standby in another region, so a failover loses nothing.
compose: ./docker-compose.yml
environment: { SYNCHRONOUS_MODE: 'true' }
regions:
  us-east-1: [patroni1, etcd1]
  eu-central-1: [patroni2, etcd2]
  ap-southeast-2: [patroni3, etcd3]
workload: postgres://postgres:${PGPASSWORD}@patroni1,patroni2,patroni3/postgres
objectives: { rpo: 0s }
