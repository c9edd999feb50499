# Debian's Miniflux. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages miniflux
ENV LISTEN_ADDR=0.0.0.0:8080
EXPOSE 8080
USER nobody
CMD ["/usr/bin/miniflux"]
