# etcd from Debian, one member per region: the quorum that grants epochs.
# Has a clock variant.
ARG DEBIAN=firedrill-debian
FROM ${DEBIAN}
# The entrypoint keeps a marker file next to the volume, so it owns the parent directory too.
RUN unpack-packages etcd-server etcd-client && install -d -o nobody /var/lib/firedrill /var/lib/firedrill/etcd
COPY services/etcd/entrypoint.sh /firedrill/etcd-entrypoint.sh
USER nobody
ENTRYPOINT ["sh", "/firedrill/etcd-entrypoint.sh"]
