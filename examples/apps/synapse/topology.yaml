compose: compose.yaml
dependencies:
  db: { url: 'postgres://synapse:${POSTGRES_PASSWORD}@db/synapse' }
setup:
  - { in: synapse, command: 'register_new_matrix_user -c /data/homeserver.yaml --admin -u drill -p ${ADMIN_PASSWORD}' }
workload:
  login:
    post: http://synapse:8008/_matrix/client/v3/login
    json: { type: m.login.password, user: drill, password: '${ADMIN_PASSWORD}' }
    capture: { token: /access_token }
  headers: { Authorization: 'Bearer {token}' }
  write:
    put: 'http://synapse:8008/_matrix/client/v3/user/@drill:example.test/account_data/{key}'
    json: { text: '{key}' }
