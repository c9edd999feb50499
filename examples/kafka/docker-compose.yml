# firedrill builds this image from services/kafka on first use.
x-kafka: &kafka
  image: firedrill-kafka
  restart: unless-stopped

services:
  kafka1:
    <<: *kafka
    command: [sh, /start.sh, '1']
    volumes: ['./start.sh:/start.sh:ro', 'kafka1:/var/lib/firedrill/kafka']

  kafka2:
    <<: *kafka
    command: [sh, /start.sh, '2']
    volumes: ['./start.sh:/start.sh:ro', 'kafka2:/var/lib/firedrill/kafka']

  kafka3:
    <<: *kafka
    command: [sh, /start.sh, '3']
    volumes: ['./start.sh:/start.sh:ro', 'kafka3:/var/lib/firedrill/kafka']

volumes:
  kafka1:
  kafka2:
  kafka3:
