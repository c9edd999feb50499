# The anycast routers and edge routers: Debian's BIRD 2 and HAProxy under their agents.
ARG RUNTIME=firedrill-runtime
FROM ${RUNTIME}
# By default tcpdump switches to its own user, which the container's capabilities do not allow.
RUN unpack-packages --without 'systemd.*|libsystemd-shared' bird2 haproxy tcpdump \
 && mkdir -p /run/bird \
 && printf '#!/bin/sh\nexec /usr/bin/tcpdump -Z root "$@"\n' > /usr/local/bin/tcpdump \
 && chmod 755 /usr/local/bin/tcpdump
# Sources: src/schema src/util src/containers/steering
COPY . /firedrill/
RUN node build/bundle.ts src/containers/steering/anycast/router.ts src/containers/steering/anycast/edge.ts
