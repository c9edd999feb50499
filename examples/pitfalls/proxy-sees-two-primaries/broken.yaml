compose: ../redis/docker-compose.yml
regions:
  us-east-1: [redis1, sentinel1, haproxy1]
  eu-central-1: [redis2, sentinel2, haproxy2]
  ap-southeast-2: [redis3, sentinel3, haproxy3]
workload: 'redis://{local:haproxy1,haproxy2,haproxy3}'
environment:
  COMPOSE_PROFILES: sentinel,haproxy
  PRIMARY_PATTERN: 'role:master'
