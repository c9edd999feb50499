# firedrill builds the base images.
ARG DOWNLOADER=firedrill-downloader
FROM ${DOWNLOADER} AS build
COPY --from=firedrill-runtime /firedrill/node /usr/local/bin/
RUN curl -fsS https://registry.npmjs.org/npm/-/npm-11.6.2.tgz | tar -xz -C /opt
ARG CLIENT
COPY ${CLIENT}/package.json /srv/
RUN cd /srv && node /opt/package/bin/npm-cli.js install --ignore-scripts --no-audit

FROM firedrill-debian
COPY --from=firedrill-runtime /firedrill/node /usr/local/bin/
WORKDIR /srv
COPY --from=build /srv .
COPY server.mjs .
ARG CLIENT
ARG SETTINGS
COPY ${CLIENT}/${SETTINGS}.mjs notes.mjs
USER nobody
CMD ["node", "server.mjs"]
