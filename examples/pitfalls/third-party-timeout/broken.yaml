compose: ./compose.yaml
workload:
  requests:
    price: { get: 'http://app:8080/price' }
    health: { get: 'http://app:8080/health' }
environment:
  TIMEOUT: ''
