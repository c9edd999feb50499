# One etcd member per region, with the default election timeout of 1 s.
compose: ./docker-compose.yml
regions:
  us-east-1: [etcd1]
  eu-central-1: [etcd2]
  ap-southeast-2: [etcd3]
workload: etcd://etcd1,etcd2,etcd3
objectives: { rto: 5s, rpo: 0s }
