# One Cassandra node from the jars in jars.lock. Built only for a compose file that names it, as examples/cassandra does.
ARG JAVA=firedrill-java
FROM ${JAVA}
COPY .firedrill/artifacts/cassandra /opt/cassandra/libs
COPY testbed/images/cassandra/cassandra.yaml testbed/images/cassandra/jvm.options testbed/images/cassandra/logback.xml testbed/images/cassandra/start.sh /opt/cassandra/
RUN install -d -o nobody /var/lib/cassandra
WORKDIR /var/lib/cassandra
USER nobody
CMD ["/opt/cassandra/start.sh"]
