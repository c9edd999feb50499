compose: compose.yaml
dependencies:
  db: { url: 'postgres://wagtail:${POSTGRES_PASSWORD}@db/wagtail' }
  cache: { url: redis://cache }
setup:
  - { in: wagtail, command: python3 manage.py migrate }
  - in: wagtail
    command: >-
      DJANGO_SUPERUSER_PASSWORD=${ADMIN_PASSWORD}
      python3 manage.py createsuperuser --noinput --username admin --email admin@example.test
