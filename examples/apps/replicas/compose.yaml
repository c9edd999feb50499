services:
  nginx:
    build: .
    command: nginx -c /srv/nginx.conf
    depends_on: [app]

  app:
    build: .
    command: node /srv/app.cjs
    environment: { DRAIN: '${DRAIN}' }
    deploy: { replicas: 2 }
