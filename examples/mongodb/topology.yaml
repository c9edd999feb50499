# One member of a replica set per region, with the default election timeout of 10 s.
compose: ./docker-compose.yml
regions:
  us-east-1: [mongo1]
  eu-central-1: [mongo2]
  ap-southeast-2: [mongo3]
jobs: [init]
workload: mongodb://mongo1,mongo2,mongo3/shop?w=majority
objectives: { rto: 30s, rpo: 0s }
