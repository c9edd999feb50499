# A primary that is cut off refuses writes after min-replicas-max-lag (10 s).
compose: ./docker-compose.yml
environment: { MIN_REPLICAS_TO_WRITE: '1' }
regions:
  us-east-1: [redis1, sentinel1]
  eu-central-1: [redis2, sentinel2]
  ap-southeast-2: [redis3, sentinel3]
workload: redis+sentinel://sentinel1,sentinel2,sentinel3/mymaster
members: [redis1, redis2, redis3]
