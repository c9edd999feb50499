external: ${DATABASE_URL}
environment: staging
max-rate: 50/s
