# etcd from Debian, one member per region: the quorum that grants epochs.
ARG BASE=debian:trixie-slim
ARG CLOCK=firedrill-clock
FROM ${CLOCK} AS clock

FROM ${BASE}
RUN apt-get update && apt-get install -y --no-install-recommends etcd-server etcd-client && rm -rf /var/lib/apt/lists/*
# The parent too: a note of what the volume had lies beside it.
RUN mkdir -p /var/lib/firedrill/etcd && chown -R etcd: /var/lib/firedrill
COPY services/etcd/entrypoint.sh /firedrill/etcd-entrypoint.sh
COPY --from=clock /clock /usr/local/lib/clock
USER etcd
ENTRYPOINT ["sh", "/firedrill/etcd-entrypoint.sh"]
