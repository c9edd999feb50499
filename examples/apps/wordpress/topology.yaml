compose: compose.yaml
dependencies:
  db: { url: 'mysql://root:${FIREDRILL_ADMIN_PASSWORD}@db/blog' }
setup:
  - in: wordpress
    command: >-
      curl -fsS 'http://wordpress/wp-admin/install.php?step=2' -d weblog_title=Blog -d admin_email=admin@example.test
      -d user_name=admin -d admin_password=${ADMIN_PASSWORD} -d admin_password2=${ADMIN_PASSWORD}
workload:
  login:
    - { post: 'http://wordpress/wp-login.php', form: { log: admin, pwd: '${ADMIN_PASSWORD}' }, redirect: /wp-admin/ }
    - { get: 'http://wordpress/wp-admin/admin-ajax.php?action=rest-nonce', capture: { nonce: { regex: '\w+' } } }
  headers: { X-WP-Nonce: '{nonce}' }
  write: { post: 'http://wordpress/?rest_route=/wp/v2/tags', json: { name: '{key}' } }
