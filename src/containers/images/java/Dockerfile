# The Java runtime for Kafka. As a separate image, it is built while the jars are downloaded.
ARG DEBIAN=firedrill-debian
FROM ${DEBIAN}
RUN unpack-packages --without 'ca-certificates.*|openssl' openjdk-21-jre-headless \
 && ln -s /usr/lib/jvm/java-21-*/bin/java /usr/local/bin/
