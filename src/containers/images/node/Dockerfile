# The testbed's processes that need only Node: the WAN, uplinks, load clients and DNS servers.
ARG RUNTIME=firedrill-runtime
FROM ${RUNTIME}
COPY src/schema /firedrill/src/schema
COPY src/util /firedrill/src/util
COPY src/containers /firedrill/src/containers
COPY src/databases /firedrill/src/databases
RUN node /firedrill/build/fill-compile-cache.ts
# Only the WAN runs as root (docker-compose.yml).
USER nobody
