# Node with amqplib and node-postgres. firedrill builds the base images.
ARG DOWNLOADER=firedrill-downloader
FROM ${DOWNLOADER} AS build
COPY --from=firedrill-runtime /firedrill/node /usr/local/bin/
RUN curl -fsS https://registry.npmjs.org/npm/-/npm-11.6.2.tgz | tar -xz -C /opt
RUN node /opt/package/bin/npm-cli.js install --ignore-scripts --no-audit --prefix /srv amqplib@2.4.4 pg@8

FROM firedrill-debian
COPY --from=firedrill-runtime /firedrill/node /usr/local/bin/
COPY --from=build /srv /srv
WORKDIR /srv
USER nobody
