# The global load balancer's point of presence in a client area: Debian's HAProxy 3.0, configured at start from the environment.
ARG DEBIAN=firedrill-debian
FROM ${DEBIAN}
RUN unpack-packages haproxy
COPY services/glb/entrypoint.sh services/glb/steering.lua /firedrill/services/glb/
USER nobody
ENTRYPOINT ["sh", "/firedrill/services/glb/entrypoint.sh"]
