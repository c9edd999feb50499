# Creates the system tables, the database and the accounts, and starts the server with the given options.
set -eu
if [ ! -d /var/lib/mysql/mysql ]; then
  mkdir /var/lib/mysql/mysql
  { printf 'USE mysql;\nSET @auth_root_socket = NULL;\n' && cat /usr/share/mariadb/mariadb_{system_tables,performance_tables,system_tables_data}.sql; } |
    mariadbd --bootstrap --debug-no-sync --silent-startup
fi
cat >/tmp/init.sql <<SQL
SET sql_log_bin = 0;
CREATE DATABASE IF NOT EXISTS $MARIADB_DATABASE;
GRANT ALL ON *.* TO root IDENTIFIED BY '$MARIADB_ROOT_PASSWORD' WITH GRANT OPTION;
GRANT ALL ON $MARIADB_DATABASE.* TO $MARIADB_USER IDENTIFIED BY '$MARIADB_PASSWORD';
GRANT REPLICA MONITOR ON *.* TO $MARIADB_USER;
SQL
exec mariadbd --init-file=/tmp/init.sql "$@"
