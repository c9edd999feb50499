#!/bin/sh
# Like the entrypoint of Patroni's own image, this advertises the container's IP address.
set -eu
address=$(hostname -i | cut -d' ' -f1)
export PATRONI_NAME="$(hostname)"
export PATRONI_RESTAPI_CONNECT_ADDRESS="$address:8008" PATRONI_POSTGRESQL_CONNECT_ADDRESS="$address:5432"

cat > /tmp/patroni.yml <<END
restapi: { listen: '0.0.0.0:8008' }
etcd3: { hosts: ['$ETCD'], use_proxies: true }
bootstrap:
  initdb: [data-checksums, no-sync, { encoding: UTF8 }]
  dcs:
    ttl: $TTL
    loop_wait: $LOOP_WAIT
    retry_timeout: $RETRY_TIMEOUT
    synchronous_mode: $SYNCHRONOUS_MODE
    postgresql: { use_pg_rewind: true }
postgresql:
  listen: 0.0.0.0:5432
  data_dir: /data/postgres
  parameters: { shared_buffers: 32MB, jit: 'off' }
  basebackup: { checkpoint: fast }
  remove_data_directory_on_rewind_failure: true
  pg_hba: [local all all peer, host all all all scram-sha-256, host replication replicator all scram-sha-256]
END

# After a kill, these lock files name process IDs that the restarted container may reuse.
rm -f /data/postgres/postmaster.pid /var/run/postgresql/.s.PGSQL.*

# Patroni 4.0 exits if the etcd members have not yet agreed on their version.
until busybox wget -T 2 -qO- "http://$ETCD/version" | grep -qE '"etcdcluster":"3\.[4-9]'; do sleep 0.5; done
exec patroni /tmp/patroni.yml
