# One Kafka broker (KRaft) from the jars in jars.lock, with a class data sharing archive for a quick start.
# Has a clock variant.
ARG JAVA=firedrill-java
FROM ${JAVA}
COPY .firedrill/artifacts/kafka /opt/kafka/libs
COPY services/kafka/server.properties services/kafka/log4j2.properties services/kafka/jvm.sh services/kafka/start.sh services/kafka/make-archive.sh /opt/kafka/
RUN /opt/kafka/make-archive.sh && chown nobody: /var/lib/firedrill/kafka
VOLUME /var/lib/firedrill/kafka
USER nobody
CMD ["/opt/kafka/start.sh"]
