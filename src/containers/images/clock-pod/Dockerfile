# The pod of a service under `clocks`, with which it shares the library in a volume. Other stacks need no compiler.
ARG POD=firedrill-pod
ARG CLOCK=firedrill-clock
FROM ${CLOCK} AS clock

FROM ${POD}
COPY --from=clock /clock /opt/firedrill-clock
