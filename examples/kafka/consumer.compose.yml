services:
  consumer:
    image: firedrill-node
    restart: unless-stopped
    command: [node, /firedrill/consumer.mjs, '${COMMIT:-after}']
    volumes: ['./consumer.mjs:/firedrill/consumer.mjs:ro']
