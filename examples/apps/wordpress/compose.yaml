services:
  wordpress:
    build: .
    restart: always
    ports: ['127.0.0.1:8080:80']
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_USER: blog
      WORDPRESS_DB_PASSWORD: not-a-real-secret
      WORDPRESS_DB_NAME: blog
  db:
    build: ../mariadb # stands in for "image: mariadb:11"
    healthcheck: { test: [CMD, mariadb-admin, ping], interval: 2s, start_period: 1m }
    restart: always
    environment:
      MYSQL_DATABASE: blog
      MYSQL_USER: blog
      MYSQL_PASSWORD: not-a-real-secret
      MYSQL_RANDOM_ROOT_PASSWORD: '1'
    volumes: ['data:/var/lib/mysql']
volumes:
  data:
