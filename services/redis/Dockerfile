# The region's Redis: cache and projection, on a volume that survives a kill.
# Has a clock variant.
ARG DEBIAN=firedrill-debian
FROM ${DEBIAN}
RUN unpack-packages redis-server && install -d -o nobody /var/lib/firedrill/redis
COPY services/redis/redis.conf /etc/firedrill/redis.conf
VOLUME /var/lib/firedrill/redis
USER nobody
CMD ["redis-server", "/etc/firedrill/redis.conf"]
