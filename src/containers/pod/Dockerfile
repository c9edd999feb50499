# A pod owns a service's network namespace and routes its traffic through the WAN. The image also supplies the tools
# that a service's own image may lack; bash, coreutils, perl and tar come with Debian.
# Has a clock variant.
ARG DEBIAN=firedrill-debian
FROM ${DEBIAN}
RUN unpack-packages iproute2 nftables busybox-static \
 && mkdir -p /opt/firedrill && mv /usr/bin/busybox /opt/firedrill/busybox
COPY src/containers/pod/firedrill-sockets src/containers/pod/firedrill-resolver /usr/local/bin/
COPY src/containers/pod/firedrill-pod src/containers/pod/firedrill-database src/containers/pod/firedrill-traffic src/containers/pod/firedrill-packages /usr/local/bin/
RUN chmod 755 /usr/local/bin/firedrill-*
STOPSIGNAL SIGKILL
CMD ["firedrill-pod"]
