# The parent of all images: Debian with its package index, which is therefore downloaded only once.
ARG BASE=debian:trixie-slim
FROM ${BASE}
COPY src/containers/images/debian/unpack-packages /usr/local/sbin/
# Debian's official image disables apt's binary cache, so every apt-get call would parse the index again.
RUN rm -f /etc/apt/apt.conf.d/docker-clean \
 && echo 'Acquire::Retries "3"; Dir::Cache::srcpkgcache "";' > /etc/apt/apt.conf.d/firedrill \
 && apt-get update --error-on=any
