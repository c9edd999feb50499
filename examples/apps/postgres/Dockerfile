# Debian's Postgres, configured like the official image, so that the examples need no image registry.
# firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages --without '.*perl.*|postgresql.*-common.*|libllvm.*|libz3.*|locales|libc-l10n|ucf' postgresql-17 \
 && useradd --system postgres \
 && install -d -o postgres -g postgres /var/lib/postgresql/data /var/run/postgresql
ENV PATH=/usr/lib/postgresql/17/bin:$PATH PGDATA=/var/lib/postgresql/data
COPY start.sh /
USER postgres
STOPSIGNAL SIGINT
EXPOSE 5432
CMD ["bash", "/start.sh"]
