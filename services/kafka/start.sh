#!/bin/sh
# Starts the region's broker: lays out an empty data directory at the first start, then becomes the JVM (PID 1).
# The advertised name is kafka.<site>; FIREDRILL_KAFKA_ADVERTISED replaces it (host:port) where a world has other addresses.
set -eu
data=/var/lib/firedrill/kafka
# A heartbeat to the broker's own controller costs about 6 ms of CPU, and a broker that misses its session timeout loses the leadership of
# its partitions. Both favor a long session. But a broker that was killed can register again only one session timeout after its restart.
heartbeat_ms=1000 session_ms=3500
if [ ! -d "$data/data" ]; then
  heartbeat_ms=5000 session_ms=60000
  rm -rf "$data/data.new"
  cp -a /opt/kafka/formatted "$data/data.new"
  find "$data/data.new" -exec sync {} +
  mv "$data/data.new" "$data/data"
fi
rm -f "$data/data/.lock"
advertised=${FIREDRILL_KAFKA_ADVERTISED:-kafka.${FIREDRILL_SITE:?expected the name of the region}:9092}
{
  cat /opt/kafka/server.properties
  echo "advertised.listeners=CLIENT://$advertised"
  echo "broker.heartbeat.interval.ms=$heartbeat_ms"
  echo "broker.session.timeout.ms=$session_ms"
} > /tmp/server.properties
exec /opt/kafka/jvm.sh kafka.Kafka /tmp/server.properties
