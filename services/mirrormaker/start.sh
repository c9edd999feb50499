#!/bin/sh
# Copies the topic `changes` from the regions in FIREDRILL_SOURCES (separated by spaces) into region FIREDRILL_SITE.
set -eu
site=${FIREDRILL_SITE:?expected the name of the region}
sources=${FIREDRILL_SOURCES:?expected the names of the other regions}
{
  cat /opt/mirrormaker/mm2.properties
  echo "clusters=$site $sources" | tr ' ' ,
  for region in $site $sources; do echo "$region.bootstrap.servers=kafka.$region:9092"; done
  for source in $sources; do echo "$source->$site.enabled=true"; done
  sed "s/^/$site./" <<SETTINGS
producer.linger.ms=1
offset.flush.interval.ms=5000
scheduled.rebalance.max.delay.ms=0
plugin.discovery=service_load
SETTINGS
} > /tmp/mm2.properties
echo 'starting MirrorMaker'
# As in the broker, the serial collector and the C1 compiler minimize memory and CPU time.
exec java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -XX:+ExitOnOutOfMemoryError -Xmx256m \
  -Dlog4j2.configurationFile=/opt/mirrormaker/log4j2.properties -Dlog4j2.disableJmx=true \
  -cp '/opt/mirrormaker/libs/*' org.apache.kafka.connect.mirror.MirrorMaker /tmp/mm2.properties --clusters "$site"
