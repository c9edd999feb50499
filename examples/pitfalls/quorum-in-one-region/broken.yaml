compose: ../../etcd/docker-compose.yml
workload: etcd://etcd1,etcd2,etcd3
regions:
  us-east-1: [etcd1, etcd2]
  eu-central-1: [etcd3]
