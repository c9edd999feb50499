# Adds the clock library to an image. A pod shares it with its service through a volume.
ARG IMAGE
ARG CLOCK=firedrill-clock
FROM ${CLOCK} AS clock

FROM ${IMAGE}
COPY --from=clock /clock /opt/firedrill-clock
