# nginx and Node from Debian's packages. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages nginx nodejs
COPY app.cjs nginx.conf /srv/
