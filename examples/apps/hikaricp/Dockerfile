# Java, HikariCP and pgJDBC from Debian's packages. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages --without 'ca-certificates.*|openssl' \
      openjdk-21-jdk-headless libhikaricp-java libpostgresql-jdbc-java busybox \
 && ln -s /usr/lib/jvm/java-21-*/bin/java /usr/lib/jvm/java-21-*/bin/javac /usr/local/bin/ \
 && ln -s /usr/bin/busybox /usr/local/bin/wget \
 && cd /usr/share/java && cp HikariCP.jar postgresql.jar slf4j-api.jar slf4j-simple.jar /srv/
ENV CLASSPATH=/srv:/srv/*
ARG POOL=Pool.java
COPY App.java ${POOL} /srv/
RUN javac /srv/*.java
USER nobody
CMD ["java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "App"]
