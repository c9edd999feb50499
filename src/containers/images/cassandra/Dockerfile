# One Cassandra node from the jars in jars.lock. Built only for a compose file that names it, as examples/cassandra does.
ARG JAVA=firedrill-java
FROM ${JAVA}
COPY .firedrill/artifacts/cassandra /opt/cassandra/libs
COPY src/containers/images/cassandra/cassandra.yaml src/containers/images/cassandra/jvm.options src/containers/images/cassandra/logback.xml src/containers/images/cassandra/start.sh /opt/cassandra/
RUN install -d -o nobody /var/lib/cassandra
WORKDIR /var/lib/cassandra
USER nobody
CMD ["/opt/cassandra/start.sh"]
