# Redis, HAProxy and Python from Debian's packages. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages redis-server haproxy python3-redis && python3 -c 'import http.server, redis'
COPY app.py haproxy.cfg start-redis.sh /
COPY sentinel.conf /data/
WORKDIR /data
