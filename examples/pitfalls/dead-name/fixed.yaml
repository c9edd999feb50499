compose: ./docker-compose.yml
regions:
  us-east-1: [redis1, sentinel1]
  eu-central-1: [redis2, sentinel2]
  ap-southeast-2: [redis3, sentinel3]
outside: [resolver]
members: [redis1, redis2, redis3]
workload: redis+sentinel://sentinel1,sentinel2,sentinel3/mymaster
environment:
  PRIMARY: 10.213.51.11
