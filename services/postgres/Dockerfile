# Postgres 17 under its agent, with the empty cluster from which every node of every world starts.
ARG RUNTIME=firedrill-runtime
FROM ${RUNTIME}
RUN mkdir -p /etc/postgresql-common && echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.conf \
 && apt-get update && apt-get install -y --no-install-recommends postgresql-17 pgbackrest && rm -rf /var/lib/apt/lists/*
COPY services/postgres/postgresql.conf services/postgres/schema.sql services/postgres/homes.sql /etc/firedrill/
COPY services/postgres/make-template.sh /usr/local/bin/
RUN setpriv --reuid=postgres --regid=postgres --init-groups sh /usr/local/bin/make-template.sh /var/lib/postgresql/template
COPY package.json /firedrill/
COPY protocol /firedrill/protocol
COPY runtime /firedrill/runtime
COPY orchestrator /firedrill/orchestrator
RUN node /firedrill/build/fill-compile-cache.ts
CMD ["node", "orchestrator/agent/main.ts"]
