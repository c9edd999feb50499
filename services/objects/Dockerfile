# A region's object store: Versity S3 Gateway under the process that replicates it, and pgBackRest to list and verify its backups.
ARG RUNTIME=firedrill-runtime
ARG VERSITY=firedrill-versity
FROM ${VERSITY} AS versity

FROM ${RUNTIME}
RUN apt-get update && apt-get install -y --no-install-recommends pgbackrest openssl && rm -rf /var/lib/apt/lists/*
COPY --from=versity /versitygw /usr/local/bin/
RUN mkdir -p /var/lib/firedrill/objects && chown nobody: /var/lib/firedrill/objects
COPY package.json /firedrill/
COPY protocol /firedrill/protocol
COPY runtime /firedrill/runtime
COPY services/objects /firedrill/services/objects
RUN node /firedrill/build/fill-compile-cache.ts
USER nobody
CMD ["node", "services/objects/main.ts"]
