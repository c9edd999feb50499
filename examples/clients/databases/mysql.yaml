services:
  db:
    build: ../mariadb # stands in for "image: mariadb:11"
    environment:
      MARIADB_ROOT_PASSWORD: ${DB_PASSWORD}
      MARIADB_USER: notes
      MARIADB_PASSWORD: ${DB_PASSWORD}
      MARIADB_DATABASE: notes
    healthcheck:
      test: [CMD, mariadb-admin, -uroot, ping]
      interval: 3s
      start_period: 2m
