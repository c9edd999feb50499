#!/bin/sh
# Starts node $1 of a cluster in which every broker is also a KRaft controller. It overrides the image's settings.
set -eu
cat /opt/kafka/server.properties - >/tmp/server.properties <<END
node.id=$1
controller.quorum.voters=1@kafka1:9093,2@kafka2:9093,3@kafka3:9093
listeners=CLIENT://:9092,CONTROLLER://:9093
advertised.listeners=CLIENT://kafka$1:9092,CONTROLLER://kafka$1:9093
controller.quorum.fetch.timeout.ms=3000
initial.broker.registration.timeout.ms=300000
min.insync.replicas=2
offsets.topic.replication.factor=3
auto.leader.rebalance.enable=false
num.io.threads=2
END
# The image's template saves running the storage tool.
data=/var/lib/firedrill/kafka/data
if [ ! -d $data ]; then
  cp -r /opt/kafka/formatted $data
  sed -i "s/^node.id=.*/node.id=$1/; /^directory.id=/d" $data/meta.properties
fi
sed s/rootLogger.level=warn/rootLogger.level=info/ /opt/kafka/log4j2.properties >/tmp/log4j2.properties
exec /opt/kafka/jvm.sh -Dlog4j2.configurationFile=/tmp/log4j2.properties kafka.Kafka /tmp/server.properties
