# One Kafka broker (KRaft) from the jars that jars.lock names, with its class archive made here for a quick start.
# Maven fetches the jars in a stage of its own: it, and the CA bundle that it may need, are in no image that runs.
ARG BASE=debian:trixie-slim
ARG CLOCK=firedrill-clock
FROM ${CLOCK} AS clock

FROM ${BASE} AS java
RUN apt-get update && apt-get install -y --no-install-recommends openjdk-21-jre-headless && rm -rf /var/lib/apt/lists/*

FROM java AS jars
LABEL firedrill.stage=jars
RUN apt-get update && apt-get install -y --no-install-recommends maven && rm -rf /var/lib/apt/lists/*
COPY services/kafka/pom.xml services/kafka/jars.lock services/kafka/fetch-jars.sh services/kafka/bring-jars.sh /build/
COPY .firedrill/artifacts/ca /build/ca
ARG FIREDRILL_MAVEN
RUN /build/bring-jars.sh /jars

FROM java
COPY --from=jars /jars /opt/kafka/libs
COPY services/kafka/server.properties services/kafka/log4j2.properties services/kafka/jvm.sh services/kafka/start.sh services/kafka/make-archive.sh /opt/kafka/
RUN /opt/kafka/make-archive.sh
RUN useradd --system --home-dir /nonexistent kafka && mkdir -p /var/lib/firedrill/kafka && chown kafka: /var/lib/firedrill/kafka
VOLUME /var/lib/firedrill/kafka
COPY --from=clock /clock /usr/local/lib/clock
USER kafka
CMD ["/opt/kafka/start.sh"]
