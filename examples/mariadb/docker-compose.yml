x-mariadb: &mariadb
  build: .
  restart: unless-stopped
  environment:
    MARIADB_ROOT_PASSWORD: ${MARIADB_ROOT_PASSWORD}
    MARIADB_DATABASE: shop
    MARIADB_USER: shop
    MARIADB_PASSWORD: ${MARIADB_PASSWORD}

services:
  mariadb1:
    <<: *mariadb
    hostname: mariadb1
    command: --server-id=1 --rpl-semi-sync-slave-enabled=${SEMI_SYNC:-ON}
    volumes: ['mariadb1:/var/lib/mysql', './replication.cnf:/etc/my.cnf:ro']

  mariadb2:
    <<: *mariadb
    hostname: mariadb2
    command: --server-id=2 --rpl-semi-sync-slave-enabled=${SEMI_SYNC:-ON}
    volumes: ['mariadb2:/var/lib/mysql', './replication.cnf:/etc/my.cnf:ro']

  mariadb3:
    <<: *mariadb
    hostname: mariadb3
    command: --server-id=3 --rpl-semi-sync-slave-enabled=${SEMI_SYNC:-ON}
    volumes: ['mariadb3:/var/lib/mysql', './replication.cnf:/etc/my.cnf:ro']

  monitor:
    <<: *mariadb
    init: true
    entrypoint: bash /monitor.sh mariadb1 mariadb2 mariadb3

volumes:
  mariadb1:
  mariadb2:
  mariadb3:
