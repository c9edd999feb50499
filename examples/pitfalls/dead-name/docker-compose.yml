# Docker forwards the lookup of a dead service's name to the upstream resolver, which does not answer here.
services:
  redis1:
    build: ../redis
    command: redis-server --protected-mode no --appendonly yes --repl-diskless-sync-delay 0
    networks: { default: { ipv4_address: 10.213.51.11 } }
  redis2: &replica
    build: ../redis
    command: redis-server --protected-mode no --appendonly yes --repl-diskless-sync-delay 0 --replicaof 10.213.51.11 6379
  redis3: *replica

  sentinel1: &sentinel
    build: ../redis
    command: sh -c 'sed -i s/redis1/${PRIMARY}/ sentinel.conf && exec redis-server sentinel.conf --sentinel'
    depends_on: [redis1, redis2, redis3]
    dns: [10.213.51.53]
  sentinel2: *sentinel
  sentinel3: *sentinel

  resolver:
    build: ../redis
    command:
      - python3
      - -c
      - import signal, socket; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(('', 53)); signal.pause()
    networks: { default: { ipv4_address: 10.213.51.53 } }

networks:
  default: { ipam: { config: [{ subnet: 10.213.51.0/24 }] } }
