compose: compose.yaml
dependencies:
  pricing: { port: 50051 }
workload:
  requests:
    price: { get: 'http://app:8080/price' }
