# Debian's etcd in an image without a shell, like the official one. `firedrill up --build-only` creates the base image.
ARG BASE=firedrill-debian
FROM ${BASE} AS packages
RUN unpack-packages etcd-server \
 && mkdir /image \
 && cp --parents --dereference /usr/bin/etcd $(ldd /usr/bin/etcd | grep -o '/[^ ]*') /etc/nsswitch.conf /image

FROM scratch
COPY --from=packages /image /
# The image has no NSS modules for glibc's resolver.
ENV GODEBUG=netdns=go
CMD ["/usr/bin/etcd", "--data-dir=/data/etcd"]
