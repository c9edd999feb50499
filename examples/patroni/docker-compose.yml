x-etcd: &etcd
  build: .
  command: [etcd, --data-dir=/data/etcd]
  restart: unless-stopped

x-etcd-environment: &etcd-environment
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380

x-patroni: &patroni
  build: .
  env_file: patroni.env
  restart: unless-stopped
  healthcheck: { test: [CMD, sh, /healthy.sh], interval: 5s, timeout: 10s, retries: 1, start_period: 2m }

# The fallback values are Patroni's defaults.
x-patroni-environment: &patroni-environment
  PATRONI_SUPERUSER_PASSWORD: ${PGPASSWORD}
  TTL: ${TTL:-30}
  LOOP_WAIT: ${LOOP_WAIT:-10}
  RETRY_TIMEOUT: ${RETRY_TIMEOUT:-10}
  SYNCHRONOUS_MODE: ${SYNCHRONOUS_MODE:-false}

services:
  etcd1:
    <<: *etcd
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd1
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd1:2380
    volumes: ['etcd1:/data']

  etcd2:
    <<: *etcd
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd2
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd2:2380
    volumes: ['etcd2:/data']

  etcd3:
    <<: *etcd
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd3
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd3:2380
    volumes: ['etcd3:/data']

  patroni1:
    <<: *patroni
    hostname: patroni1
    environment:
      <<: *patroni-environment
      ETCD: etcd1:2379
    volumes: ['patroni1:/data']

  patroni2:
    <<: *patroni
    hostname: patroni2
    environment:
      <<: *patroni-environment
      ETCD: etcd2:2379
    volumes: ['patroni2:/data']

  patroni3:
    <<: *patroni
    hostname: patroni3
    environment:
      <<: *patroni-environment
      ETCD: etcd3:2379
    volumes: ['patroni3:/data']

volumes:
  etcd1:
  etcd2:
  etcd3:
  patroni1:
  patroni2:
  patroni3:
