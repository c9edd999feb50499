# nginx from Debian's packages. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages nginx
COPY broken.conf fixed.conf /srv/
