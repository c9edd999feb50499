# The global load balancer's point of presence in a client area: Debian's HAProxy 3.0 under its agent.
ARG RUNTIME=firedrill-runtime
FROM ${RUNTIME}
RUN unpack-packages haproxy
COPY protocol /firedrill/protocol
COPY runtime /firedrill/runtime
COPY testbed/steering/agent.ts testbed/steering/health.ts testbed/steering/hysteresis.ts /firedrill/testbed/steering/
COPY testbed/steering/glb /firedrill/testbed/steering/glb
RUN node /firedrill/build/fill-compile-cache.ts
USER nobody
CMD ["node", "testbed/steering/glb/main.ts"]
