compose: ./compose.yaml
dependencies:
  db: { url: postgres://notes:example-password@db/notes }
workload:
  write: { put: 'http://nginx/notes/{key}' }
  read: { get: 'http://nginx/notes/{key}' }
environment:
  NGINX_CONF: fixed.conf
