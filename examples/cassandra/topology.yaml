# One Cassandra data centre per region, each with one node and a full replica.
compose: ./docker-compose.yml
regions:
  us-east-1: [cassandra1]
  eu-central-1: [cassandra2]
  ap-southeast-2: [cassandra3]
members: [cassandra1, cassandra2, cassandra3]
primary: none
workload:
  build: .
  command: [python3, /workload/driver.py, '{local:cassandra1,cassandra2,cassandra3}']
  environment: { DATA_CENTRES: us-east-1 eu-central-1 ap-southeast-2 }
  workloads: [register, counter, or-set]
  consistency: [QUORUM, LOCAL_ONE, SERIAL]
# Also limits the wait for diverged replicas. Hints are delivered every 10 s.
within: { resynced: 60s }
