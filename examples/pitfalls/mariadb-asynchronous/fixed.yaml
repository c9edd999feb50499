compose: ../../mariadb/docker-compose.yml
regions:
  us-east-1: [mariadb1]
  eu-central-1: [mariadb2]
  ap-southeast-2: [mariadb3, monitor]
workload: mariadb://shop:${MARIADB_PASSWORD}@mariadb1,mariadb2,mariadb3/shop
environment:
  SEMI_SYNC: 'ON'
