# A minimal failover manager in the manner of MHA and orchestrator. Usage: monitor.sh SERVER...
# Every server starts read-only, and only this script makes one writable.
set -uo pipefail
export MYSQL_PWD=$MARIADB_ROOT_PASSWORD
servers=("$@")
primary=

sql() { timeout 10 mariadb --connect-timeout=2 -uroot -h "$1" -e "$2" "${3:--N}"; }
replica_status() { sql "$1" 'SHOW REPLICA STATUS' --vertical | sed -n "s/^ *$2: //p"; }
is_writable() { [ "$(timeout 2 mariadb -uroot -h "$1" -Ne 'SELECT @@read_only')" = 0 ]; }
replicas() { printf '%s\n' "${servers[@]}" | grep -vx "$primary"; }

follow() {
  sql "$1" "STOP REPLICA; CHANGE MASTER TO master_host = '$primary', master_user = 'root', master_password = '$MYSQL_PWD',
    master_ssl = 0, master_connect_retry = 1, master_demote_to_slave = 1; START REPLICA"
}

# Promotes the most advanced candidate. All must answer, because any of them may have the only copy of a commit.
elect() {
  local server received position best highest=-1
  for server; do sql "$server" 'DO 0' || return; done
  for server; do
    sql "$server" 'STOP REPLICA IO_THREAD' && received=$(replica_status "$server" Gtid_IO_Pos) || return
    position=$(sql "$server" "DO MASTER_GTID_WAIT('$received'); SELECT SUBSTRING_INDEX(@@gtid_current_pos, '-', -1) + 0") || return
    if ((position > highest)); then best=$server highest=$position; fi
  done
  echo "promoting $best at transaction $highest"
  sql "$best" "STOP REPLICA; RESET REPLICA ALL;
    SET GLOBAL rpl_semi_sync_master_enabled = @@rpl_semi_sync_slave_enabled, GLOBAL read_only = 0" || return
  primary=$best
  for server; do [ "$server" = "$primary" ] || follow "$server"; done
}

# Replaces a former primary's data, and keeps a copy in /tmp. Its clients are disconnected first, because turning off
# semi-synchronous replication acknowledges the commits that are waiting.
rebuild() {
  echo "rebuilding $1 from $primary"
  sql "$1" "SET sql_log_bin = 0; ALTER USER $MARIADB_USER ACCOUNT LOCK; KILL USER $MARIADB_USER; DO SLEEP(1); KILL USER $MARIADB_USER;
    SET GLOBAL rpl_semi_sync_master_enabled = 0; SET GLOBAL read_only = 1; STOP REPLICA; RESET MASTER" || return
  dump "$1" >"/tmp/$1.sql" && dump "$primary" --master-data --gtid >/tmp/primary.sql || return
  timeout 60 mariadb -uroot -h "$1" --init-command='SET sql_log_bin = 0' </tmp/primary.sql || return
  sql "$1" "SET sql_log_bin = 0; ALTER USER $MARIADB_USER ACCOUNT UNLOCK" && follow "$1"
}
dump() { timeout 60 mariadb-dump -uroot --single-transaction --compact --add-drop-table --skip-triggers -h "$@" -B "$MARIADB_DATABASE"; }

failures=0
while sleep 1; do
  if [ -z "$primary" ]; then
    for server; do is_writable "$server" && primary=$server; done
    [ -n "$primary" ] || elect "$@"
  elif is_writable "$primary"; then
    failures=0
    for server in $(replicas); do
      source=$(replica_status "$server" Master_Host) || continue
      if [ "$source" != "$primary" ]; then rebuild "$server"; else sql "$server" 'START REPLICA'; fi
    done
  elif ((++failures >= 3)); then
    echo "$primary failed $failures checks"
    elect $(replicas) && failures=0
  fi
done
