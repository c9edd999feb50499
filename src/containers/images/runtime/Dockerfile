# Node 24 and the npm packages of the Node services, which are installed for Linux on the host (src/world/images/artifacts.ts).
ARG DEBIAN=firedrill-debian
FROM ${DEBIAN}
WORKDIR /firedrill
ENV NODE_ENV=production NODE_COMPILE_CACHE=/firedrill/compile-cache
COPY .firedrill/artifacts/runtime /firedrill
COPY src/containers/images/runtime/package.json /firedrill/
COPY src/containers/images/runtime/fill-compile-cache.ts /firedrill/build/
RUN unpack-packages iproute2 \
 && ln -s /firedrill/node /usr/local/bin/ \
 && node build/fill-compile-cache.ts package.json
