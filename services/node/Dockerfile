# The one image of all Node services without a server of their own: app, controller, bridge, dns, client, wan.
ARG RUNTIME=firedrill-runtime
FROM ${RUNTIME}
COPY package.json /firedrill/
COPY protocol /firedrill/protocol
COPY runtime /firedrill/runtime
COPY services /firedrill/services
COPY orchestrator /firedrill/orchestrator
# The object store has its own image and packages.
RUN rm -r services/objects && node /firedrill/build/fill-compile-cache.ts
# The WAN alone is run as root (docker-compose.yml).
USER nobody
