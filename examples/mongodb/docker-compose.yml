x-mongo: &mongo
  build: .
  command: mongod --replSet shop --bind_ip_all --wiredTigerCacheSizeGB 0.25 --quiet
  restart: unless-stopped

services:
  mongo1:
    <<: *mongo
    volumes: ['mongo1:/data/db']

  mongo2:
    <<: *mongo
    volumes: ['mongo2:/data/db']

  mongo3:
    <<: *mongo
    volumes: ['mongo3:/data/db']

  init:
    build: .
    command: python3 /srv/initiate.py
    environment:
      ELECTION_TIMEOUT: ${ELECTION_TIMEOUT:-10000}
    depends_on: [mongo1, mongo2, mongo3]

volumes:
  mongo1:
  mongo2:
  mongo3:
