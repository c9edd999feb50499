# firedrill builds the base images.
ARG DOWNLOADER=firedrill-downloader
FROM ${DOWNLOADER} AS build
COPY --from=firedrill-runtime /firedrill/node /usr/local/bin/
RUN curl -fsS https://registry.npmjs.org/npm/-/npm-11.6.2.tgz | tar -xz -C /opt
RUN node /opt/package/bin/npm-cli.js install --ignore-scripts --no-audit --prefix /srv @grpc/grpc-js@1.14.7

FROM firedrill-debian
COPY --from=firedrill-runtime /firedrill/node /usr/local/bin/
WORKDIR /srv
COPY --from=build /srv .
COPY app.cjs pricing.cjs ./
USER nobody
