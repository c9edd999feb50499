# One Kafka broker (KRaft) from the jars in jars.lock, with a class data sharing archive for a quick start.
ARG JAVA=firedrill-java
ARG CLOCK=firedrill-clock
FROM ${CLOCK} AS clock

FROM ${JAVA}
COPY .firedrill/artifacts/kafka /opt/kafka/libs
COPY services/kafka/server.properties services/kafka/log4j2.properties services/kafka/jvm.sh services/kafka/start.sh services/kafka/make-archive.sh /opt/kafka/
RUN /opt/kafka/make-archive.sh && chown nobody: /var/lib/firedrill/kafka
VOLUME /var/lib/firedrill/kafka
COPY --from=clock /clock /opt/firedrill-clock
USER nobody
CMD ["/opt/kafka/start.sh"]
