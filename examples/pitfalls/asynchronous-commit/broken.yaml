compose: ../../patroni/docker-compose.yml
regions:
  us-east-1: [patroni1, etcd1]
  eu-central-1: [patroni2, etcd2]
  ap-southeast-2: [patroni3, etcd3]
workload: postgres://postgres:${PGPASSWORD}@patroni1,patroni2,patroni3/postgres
environment:
  TTL: '20'
  LOOP_WAIT: '1'
  RETRY_TIMEOUT: '5'
  SYNCHRONOUS_MODE: 'false'
