# Shared image of the services that need only Node: app, gate, controller, bridge, dns, client, wan.
ARG RUNTIME=firedrill-runtime
FROM ${RUNTIME}
COPY package.json /firedrill/
COPY protocol /firedrill/protocol
COPY runtime /firedrill/runtime
COPY testbed /firedrill/testbed
COPY services /firedrill/services
COPY orchestrator /firedrill/orchestrator
# The object store has its own image and packages.
RUN rm -r services/objects && node /firedrill/build/fill-compile-cache.ts
# Only the WAN runs as root (docker-compose.yml).
USER nobody
