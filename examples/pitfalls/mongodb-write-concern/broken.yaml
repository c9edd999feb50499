compose: ../../mongodb/docker-compose.yml
regions:
  us-east-1: [mongo1]
  eu-central-1: [mongo2]
  ap-southeast-2: [mongo3]
jobs: [init]
workload: mongodb://mongo1,mongo2,mongo3/shop?w=1
