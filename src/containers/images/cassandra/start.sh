#!/bin/sh
# Starts a node with its data in the current folder. The variables are named as in the official image.
set -eu
here=$(dirname "$0")
mkdir -p conf/triggers
printf 'dc=%s\nrack=rack1\n' "$CASSANDRA_DC" > conf/cassandra-rackdc.properties
cat "$here/cassandra.yaml" - > conf/cassandra.yaml <<END
listen_address: $CASSANDRA_LISTEN_ADDRESS
rpc_address: $CASSANDRA_LISTEN_ADDRESS
seed_provider:
  - class_name: org.apache.cassandra.locator.SimpleSeedProvider
    parameters: [{ seeds: '$CASSANDRA_SEEDS' }]
END
exec java "@$here/jvm.options" "-javaagent:$(echo "$here"/libs/jamm-*.jar)" "-Dlogback.configurationFile=$here/logback.xml" \
  "-Dcassandra.storagedir=$PWD" -cp "conf:$here/libs/*" org.apache.cassandra.service.CassandraDaemon
