# The region's Redis: cache and projection, on a volume that survives a kill.
ARG DEBIAN=firedrill-debian
ARG CLOCK=firedrill-clock
FROM ${CLOCK} AS clock

FROM ${DEBIAN}
RUN unpack-packages redis-server && install -d -o nobody /var/lib/firedrill/redis
COPY services/redis/redis.conf /etc/firedrill/redis.conf
VOLUME /var/lib/firedrill/redis
COPY --from=clock /clock /opt/firedrill-clock
USER nobody
CMD ["redis-server", "/etc/firedrill/redis.conf"]
