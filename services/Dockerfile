# The shipped stacks' Node processes, and the modules that their WAN and load clients import.
ARG NODE=firedrill-node
ARG CLOCK=firedrill-clock
FROM ${CLOCK} AS clock

FROM ${NODE}
COPY --from=clock /clock /opt/firedrill-clock
USER root
COPY services /firedrill/services
COPY orchestrator /firedrill/orchestrator
# The object store has its own image and packages.
RUN rm -r services/objects && node /firedrill/build/fill-compile-cache.ts
USER nobody
