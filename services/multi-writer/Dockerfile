# The multi-writer stack's programs. As a separate image, they are bundled only for that stack.
# Has a clock variant.
ARG SERVICES=firedrill-services
FROM ${SERVICES}
USER root
RUN node build/bundle.ts services/multi-writer/main.ts services/multi-writer/bus/*-main.ts
USER nobody
