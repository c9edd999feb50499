# The shipped stacks' Node processes, and the modules that their WAN and load clients import.
ARG NODE=firedrill-node
FROM ${NODE}
USER root
COPY services /firedrill/services
COPY orchestrator /firedrill/orchestrator
# The object store has its own image and packages.
RUN rm -r services/objects && node /firedrill/build/fill-compile-cache.ts
USER nobody
