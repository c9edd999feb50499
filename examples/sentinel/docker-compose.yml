x-redis: &redis
  build: .
  command: redis-server /conf/redis.conf --min-replicas-to-write ${MIN_REPLICAS_TO_WRITE:-0} --min-replicas-max-lag 10
  restart: unless-stopped
  healthcheck: { test: "redis-cli role | grep -qxE 'master|connected'", interval: 5s, start_period: 1m }

x-sentinel: &sentinel
  build: .
  command: redis-server /conf/sentinel.conf --sentinel down-after-milliseconds mymaster ${DOWN_AFTER:-5000}
  restart: unless-stopped
  depends_on:
    redis2: { condition: service_healthy }
    redis3: { condition: service_healthy }

# Redis and Sentinel rewrite their configuration files to remember the current primary.
services:
  redis1:
    <<: *redis
    container_name: example-redis1
    volumes: ['./node1:/conf', 'redis1:/data']
    networks: { redis: { ipv4_address: 10.213.50.11 } }

  sentinel1:
    <<: *sentinel
    container_name: example-sentinel1
    volumes: ['./node1:/conf']
    networks: { redis: { ipv4_address: 10.213.50.21 } }

  redis2:
    <<: *redis
    container_name: example-redis2
    volumes: ['./node2:/conf', 'redis2:/data']
    networks: { redis: { ipv4_address: 10.213.50.12 } }

  sentinel2:
    <<: *sentinel
    container_name: example-sentinel2
    volumes: ['./node2:/conf']
    networks: { redis: { ipv4_address: 10.213.50.22 } }

  redis3:
    <<: *redis
    container_name: example-redis3
    volumes: ['./node3:/conf', 'redis3:/data']
    networks: { redis: { ipv4_address: 10.213.50.13 } }

  sentinel3:
    <<: *sentinel
    container_name: example-sentinel3
    volumes: ['./node3:/conf']
    networks: { redis: { ipv4_address: 10.213.50.23 } }

networks:
  redis:
    ipam:
      config:
        - subnet: 10.213.50.0/24

volumes:
  redis1:
  redis2:
  redis3:
