services:
  db:
    build: ../../backups/postgres
    command: bash /start.sh -c fsync=${FSYNC}
    environment:
      PGPASSWORD: example-password
    volumes: ['data:/var/lib/postgresql/data']

volumes:
  data:
