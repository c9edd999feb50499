# Patroni, Postgres and etcd from Debian's packages. `firedrill up --build-only` creates the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages --without '.*perl.*|postgresql.*-common.*|libllvm.*|libz3.*|locales|libc-l10n|ucf' \
      patroni python3-etcd python3-psycopg2 postgresql-17 etcd-server busybox \
 && useradd --system --home-dir /data postgres \
 && install -d -o postgres -g postgres /data /var/run/postgresql \
 && python3 -c 'import patroni.__main__, patroni.api, patroni.ha, patroni.dcs.etcd3'
ENV PATH=/usr/lib/postgresql/17/bin:$PATH
COPY start.sh healthy.sh /
USER postgres
CMD ["sh", "/start.sh"]
