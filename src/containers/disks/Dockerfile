# The disk keeper and its tool containers. bash, perl and util-linux come with Debian.
ARG DEBIAN=firedrill-debian
FROM ${DEBIAN}
RUN unpack-packages e2fsprogs
COPY src/containers/disks/firedrill-disks /usr/local/bin/
RUN chmod 755 /usr/local/bin/firedrill-disks
