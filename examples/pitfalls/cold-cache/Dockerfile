# Node, node-postgres, node-redis and Redis from Debian's packages. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages nodejs node-redis redis-server
RUN unpack-packages node-pg
COPY app.cjs /srv/
USER nobody
WORKDIR /tmp
