# One broker per region, with min.insync.replicas=2.
compose: ./docker-compose.yml
regions:
  us-east-1: [kafka1]
  eu-central-1: [kafka2]
  ap-southeast-2: [kafka3]
workload: kafka://kafka1,kafka2,kafka3?acks=all
objectives: { rto: 30s, rpo: 0s }
