# A consumer that commits its offsets after it processes the messages.
compose: [./docker-compose.yml, ./consumer.compose.yml]
regions:
  us-east-1: [kafka1, consumer]
  eu-central-1: [kafka2]
  ap-southeast-2: [kafka3]
workload: kafka://kafka1,kafka2,kafka3/jobs?processed=receipts
environment: { COMMIT: after }
