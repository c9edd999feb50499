patterns: []
init:
  primary: >-
    { exec: [sh, -c, 'mysql -p"$MYSQL_ROOT_PASSWORD" -Ne "SELECT @@read_only" | grep -qx 0'] }
