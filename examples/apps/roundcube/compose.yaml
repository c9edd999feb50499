services:
  roundcube:
    build: .
    ports: ['127.0.0.1:8080:80']
    environment:
      DATABASE_URL: mysql://roundcube:not-a-real-secret@db/roundcube
      IMAP_HOST: mailserver:143
    depends_on:
      db: { condition: service_healthy }

  mailserver:
    build: dovecot

  db:
    build: ../mariadb # stands in for "image: mariadb:11"
    environment:
      MYSQL_DATABASE: roundcube
      MYSQL_USER: roundcube
      MYSQL_PASSWORD: not-a-real-secret
      MYSQL_RANDOM_ROOT_PASSWORD: '1'
    healthcheck: { test: [CMD, mariadb-admin, ping], interval: 2s, start_period: 1m }
