services:
  app:
    build: .
    environment:
      RATES_URL: https://api.rates.example/usd
      TIMEOUT: ${TIMEOUT}
