# The global load balancer's point of presence in a client area: Debian's HAProxy 3.0 under its agent.
ARG RUNTIME=firedrill-runtime
FROM ${RUNTIME}
RUN unpack-packages haproxy
# Sources: src/schema src/util src/containers/steering/agent.ts src/containers/steering/health.ts
# Sources: src/containers/steering/hysteresis.ts src/containers/steering/split-traffic.ts src/containers/steering/glb
COPY . /firedrill/
RUN node build/bundle.ts src/containers/steering/glb/main.ts
USER nobody
CMD ["node", "src/containers/steering/glb/main.cjs"]
