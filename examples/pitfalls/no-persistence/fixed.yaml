compose: ../redis/docker-compose.yml
regions:
  us-east-1: [redis1]
  eu-central-1: [redis2]
  ap-southeast-2: [redis3]
workload: redis://redis1,redis2,redis3
environment:
  REDIS_OPTIONS: --appendonly yes
