compose: compose.yaml
dependencies:
  db: { url: 'mysql://root:${FIREDRILL_ADMIN_PASSWORD}@db/roundcube' }
setup:
  - { in: roundcube, command: php /create-tables.php }
