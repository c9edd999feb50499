# The region's Redis: cache and projection, on a volume that survives a kill.
ARG BASE=debian:trixie-slim
ARG CLOCK=firedrill-clock
FROM ${CLOCK} AS clock

FROM ${BASE}
RUN apt-get update && apt-get install -y --no-install-recommends redis-server && rm -rf /var/lib/apt/lists/*
COPY services/redis/redis.conf /etc/firedrill/redis.conf
RUN mkdir -p /var/lib/firedrill/redis && chown redis: /var/lib/firedrill/redis
VOLUME /var/lib/firedrill/redis
COPY --from=clock /clock /usr/local/lib/clock
USER redis
CMD ["redis-server", "/etc/firedrill/redis.conf"]
