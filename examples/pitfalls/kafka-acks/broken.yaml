compose: ../../kafka/docker-compose.yml
regions:
  us-east-1: [kafka1]
  eu-central-1: [kafka2]
  ap-southeast-2: [kafka3]
workload: kafka://kafka1,kafka2,kafka3?acks=1&min.insync.replicas=2
