# Kafka's MirrorMaker 2 from the jars in jars.lock. Built only for a world with `bridge: mirrormaker`.
ARG JAVA=firedrill-java
FROM ${JAVA}
COPY .firedrill/artifacts/mirrormaker /opt/mirrormaker/libs
COPY services/mirrormaker/mm2.properties services/mirrormaker/log4j2.properties services/mirrormaker/start.sh /opt/mirrormaker/
USER nobody
CMD ["/opt/mirrormaker/start.sh"]
