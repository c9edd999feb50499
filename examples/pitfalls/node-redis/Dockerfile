# Node, node-redis and Redis from Debian's packages. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages nodejs node-redis redis-server
COPY app.cjs /srv/
USER nobody
WORKDIR /tmp
