compose: ./compose.yaml
workload:
  requests:
    about: { get: 'http://nginx/about' }
    report: { get: 'http://nginx/report' }
environment:
  DRAIN: 'no'
