# Debian's Postgres and pgBackRest, so that the examples need no image registry. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages --without '.*perl.*|postgresql.*-common.*|libllvm.*|libz3.*|locales|libc-l10n|ucf' postgresql-17 pgbackrest \
 && useradd --system postgres \
 && install -d -m 700 -o postgres -g postgres /var/lib/postgresql/data /var/run/postgresql /backups
ENV PATH=/usr/lib/postgresql/17/bin:$PATH PGDATA=/var/lib/postgresql/data
COPY start.sh /
USER postgres
STOPSIGNAL SIGINT
CMD ["bash", "/start.sh"]
