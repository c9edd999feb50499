# Node 24 and the npm packages of the Node services, which are installed for Linux on the host (src/world/images/artifacts.ts).
ARG DEBIAN=firedrill-debian
FROM ${DEBIAN}
WORKDIR /firedrill
ENV NODE_ENV=production
ADD .firedrill/artifacts/runtime/packages.tar /firedrill
COPY src/containers/images/runtime/package.json /firedrill/
COPY src/containers/images/runtime/bundle.ts src/containers/images/runtime/script.ts src/containers/images/runtime/load.cjs /firedrill/build/
RUN unpack-packages iproute2 && ln -s /firedrill/node /usr/local/bin/
