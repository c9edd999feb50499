services:
  app:
    build: &image { context: ., args: { DOWNLOADER: firedrill-downloader } }
    init: true
    command: node app.cjs
    environment:
      KEEPALIVE: ${KEEPALIVE:-}
    depends_on: [pricing]

  pricing:
    build: *image
    init: true
    command: node pricing.cjs
