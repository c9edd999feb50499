# Debian's Redis, which includes Sentinel. `firedrill build` creates the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages redis-server
WORKDIR /data
