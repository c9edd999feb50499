# firedrill builds the base images.
ARG DOWNLOADER=firedrill-downloader
FROM ${DOWNLOADER} AS build
WORKDIR /jars
ARG CLIENT
COPY ${CLIENT}/jars.txt /
RUN xargs -I JAR curl -fsSO https://repo.maven.apache.org/maven2/JAR </jars.txt

FROM firedrill-debian
RUN unpack-packages --without 'ca-certificates.*|openssl' openjdk-21-jdk-headless \
 && ln -s /usr/lib/jvm/java-21-*/bin/java /usr/lib/jvm/java-21-*/bin/javac /usr/local/bin/
WORKDIR /srv
ENV CLASSPATH=/srv:/srv/lib/*
COPY --from=build /jars lib
COPY Server.java .
ARG CLIENT
ARG SETTINGS
COPY ${CLIENT}/${SETTINGS}.java Notes.java
RUN javac *.java
USER nobody
CMD ["java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dsun.net.httpserver.nodelay=true", "Server"]
