name: WordPress
databases: [mysql]
wraps: [mysqlnd]
recognize:
  errors: [WordPress database error]
  packages: [php/wordpress]
remedies:
  # There is no server timeout, because WordPress continues after a failed statement, and would commit the others.
  - cures: [hung, blocking, old-address, duplicates]
    where: in a new file wp-content/db.php, unless a plugin already provides that file
    snippet: |
      <?php
      class Failover_DB extends wpdb {
          public function db_connect($allow_bail = true) {
              ini_set('default_socket_timeout', '3');
              ini_set('mysqlnd.net_read_timeout', '{{client}}');
              $connected = parent::db_connect($allow_bail);
              ini_restore('default_socket_timeout');
              ini_restore('mysqlnd.net_read_timeout');
              return $connected;
          }

          public function check_connection($allow_bail = true) {
              if ($this->dbh && mysqli_query($this->dbh, 'DO 1')) return true;
              http_response_code(500);
              exit(1);
          }
      }
      $db_class = PHP_SAPI === 'cli' ? 'wpdb' : 'Failover_DB';
      $wpdb = new $db_class(DB_USER, DB_PASSWORD, DB_NAME, DB_HOST);
    timeouts:
      client: { seconds: 10, min: 5 }
    costs:
      - '`default_socket_timeout` also fails a connection to a server that is merely slow to accept it.'
      - '`net_read_timeout` fails a request whose query takes {{client}} s, so run upgrades and imports with WP-CLI, which keeps the defaults.'
      - '`check_connection` ends the request instead of reconnecting. Without it, WordPress resends a write that timed out, even outside its transaction.'
    docs: https://developer.wordpress.org/reference/classes/wpdb/check_connection/
