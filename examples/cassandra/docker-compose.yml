x-cassandra: &cassandra # firedrill builds this image from src/containers/images/cassandra on first use.
  image: firedrill-cassandra
  restart: unless-stopped
  healthcheck:
    test: [CMD, bash, -c, ': < /dev/tcp/$$CASSANDRA_LISTEN_ADDRESS/9042']
    interval: 3s
    start_period: 3m

x-cassandra-environment: &cassandra-environment # Seeds do not bootstrap, so all nodes can start at the same time.
  CASSANDRA_SEEDS: cassandra1,cassandra2,cassandra3

services:
  cassandra1:
    <<: *cassandra
    environment:
      <<: *cassandra-environment
      CASSANDRA_DC: us-east-1
      CASSANDRA_LISTEN_ADDRESS: cassandra1
    volumes: ['cassandra1:/var/lib/cassandra']

  cassandra2:
    <<: *cassandra
    environment:
      <<: *cassandra-environment
      CASSANDRA_DC: eu-central-1
      CASSANDRA_LISTEN_ADDRESS: cassandra2
    volumes: ['cassandra2:/var/lib/cassandra']

  cassandra3:
    <<: *cassandra
    environment:
      <<: *cassandra-environment
      CASSANDRA_DC: ap-southeast-2
      CASSANDRA_LISTEN_ADDRESS: cassandra3
    volumes: ['cassandra3:/var/lib/cassandra']

volumes:
  cassandra1:
  cassandra2:
  cassandra3:
