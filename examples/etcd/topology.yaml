# One etcd member per region, with the default election timeout of 1 s.
compose: ./docker-compose.yml
regions:
  us-east-1: [etcd1]
  eu-central-1: [etcd2]
  ap-southeast-2: [etcd3]
workload: etcd://etcd1,etcd2,etcd3
# A member that returns can drop requests until 30 s after its fault; see README.md.
objectives: { rto: 5s, region-return: 30s, rpo: 0s }
