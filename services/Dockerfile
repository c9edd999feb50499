# The shipped stacks' Node processes, and the modules that their WAN and load clients import.
# Has a clock variant.
# Has the testbed.
ARG RUNTIME=firedrill-runtime
FROM ${RUNTIME}
# Sources: src/schema src/util src/containers src/drivers src/databases services orchestrator
COPY . /firedrill/
# The object store has its own image and packages.
RUN rm -r services/objects \
 && node build/bundle.ts services/gate/main.ts services/shop/main.ts services/bridge/main.ts orchestrator/controller/main.ts \
      src/containers/cpu-monitor/main.ts \
      src/containers/wan/main.ts+services/wan/module.ts+services/wan/site-addressing.ts \
      src/containers/wan/data-plane.ts+services/wan/site-addressing.ts \
      src/containers/client/main.ts+services/drivers/orders/clients.ts+services/drivers/multi-writer.ts
USER nobody
