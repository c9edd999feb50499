compose: ../redis/docker-compose.yml
regions:
  us-east-1: [redis1, sentinel1]
  eu-central-1: [redis2, sentinel2]
  ap-southeast-2: [redis3, sentinel3]
workload: redis+sentinel://sentinel1,sentinel2,sentinel3/mymaster
members: [redis1, redis2, redis3]
environment:
  COMPOSE_PROFILES: sentinel
  # Sentinel's default.
  DOWN_AFTER: '30000'
  ASK_PEERS_AT_START: 'yes'
  WAIT_IF_EMPTY: 'yes'
