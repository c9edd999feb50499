# Adds two remote client areas, which find a region through GeoDNS. For another mode: --set topology.steering=glb
compose: ./docker-compose.yml
regions:
  us-east-1: [app1, patroni1, etcd1]
  eu-central-1: [app2, patroni2, etcd2]
  ap-southeast-2: [app3, patroni3, etcd3]
areas: { new-york: us-east-1, paris: eu-central-1 }
steering: { mode: dns, ttl: 10s, health-check: { url: /healthz } }
jobs: [migrate]
workload:
  write: { post: 'http://{local:app1,app2,app3}:8080/notes', json: { text: '{key}' }, id: /id, failed: [503] }
  read: { get: 'http://{local:app1,app2,app3}:8080/notes/{id}', absent: [404] }
  verify:
    url: postgres://postgres:${PGPASSWORD}@patroni1,patroni2,patroni3/postgres
    query: SELECT text FROM notes
