# Node and node-postgres from Debian's packages. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages nodejs node-pg busybox && ln -s /usr/bin/busybox /usr/local/bin/wget
COPY app.cjs /srv/
USER nobody
CMD ["node", "/srv/app.cjs"]
