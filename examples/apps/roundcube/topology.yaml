compose: compose.yaml
dependencies:
  db: { url: 'mysql://root:${FIREDRILL_ADMIN_PASSWORD}@db/roundcube' }
setup:
  - { in: roundcube, command: /usr/share/roundcube/bin/initdb.sh --dir /usr/share/roundcube/SQL --update }
