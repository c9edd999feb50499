# Debian's Redis, which includes Sentinel. `firedrill up --build-only` creates the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages redis-server
WORKDIR /data
