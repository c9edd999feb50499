# The testbed's processes that need only Node: the WAN, uplinks, load clients and DNS servers.
# Has the testbed.
ARG RUNTIME=firedrill-runtime
FROM ${RUNTIME}
# Sources: src/schema src/util src/containers src/drivers src/databases
COPY . /firedrill/
RUN node build/bundle.ts src/containers/wan/main.ts src/containers/wan/data-plane.ts src/containers/client/main.ts \
      src/containers/cpu-monitor/main.ts src/containers/steering/dns/main.ts src/databases/redis/relay-main.ts
# Only the WAN runs as root (docker-compose.yml).
USER nobody
