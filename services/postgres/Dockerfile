# Postgres 17 under its agent, with the empty cluster from which every node of every world starts.
# Has a clock variant.
ARG RUNTIME=firedrill-runtime
FROM ${RUNTIME}
# The agent replaces Debian's cluster management (Perl), and the JIT compiler (LLVM) is turned off.
RUN unpack-packages --without '.*perl.*|postgresql.*-common.*|libllvm.*|libz3.*|locales|libc-l10n|ucf' postgresql-17 pgbackrest \
 && rm -rf /usr/lib/postgresql/17/lib/bitcode /usr/share/postgresql/17/man \
 && ln -s /usr/lib/postgresql/17/bin/* /usr/local/bin/ \
 && useradd --system --home-dir /var/lib/postgresql postgres \
 && install -d -o postgres -g postgres /var/lib/postgresql /var/run/postgresql
COPY services/postgres/postgresql.conf services/postgres/schema.sql services/postgres/make-template.sh services/postgres/standalone.sh /etc/firedrill/
RUN setpriv --reuid=postgres --regid=postgres --init-groups sh /etc/firedrill/make-template.sh /var/lib/postgresql/template
# Sources: src/schema src/util src/databases/etcd/client.ts services/shared orchestrator
COPY . /firedrill/
RUN node build/bundle.ts orchestrator/agent/main.ts
CMD ["node", "orchestrator/agent/main.cjs"]
