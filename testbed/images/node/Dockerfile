# The testbed's processes that need only Node: the WAN, uplinks, load clients and DNS servers.
ARG RUNTIME=firedrill-runtime
FROM ${RUNTIME}
COPY protocol /firedrill/protocol
COPY runtime /firedrill/runtime
COPY testbed /firedrill/testbed
COPY databases /firedrill/databases
RUN node /firedrill/build/fill-compile-cache.ts
# Only the WAN runs as root (docker-compose.yml).
USER nobody
