# A region's object store: Versity S3 Gateway, and the process that replicates, repairs and catalogs its objects.
ARG RUNTIME=firedrill-runtime
ARG VERSITY=firedrill-versity
ARG CLOCK=firedrill-clock
FROM ${CLOCK} AS clock
FROM ${VERSITY} AS versity

FROM ${RUNTIME}
RUN unpack-packages openssl \
 && install -d -o nobody /var/lib/firedrill/objects
COPY --from=versity /usr/local/bin/versitygw /usr/local/bin/
COPY .firedrill/artifacts/objects /firedrill/services/objects
COPY --from=clock /clock /opt/firedrill-clock
COPY src/schema /firedrill/src/schema
COPY src/util /firedrill/src/util
COPY services/shared /firedrill/services/shared
COPY services/objects /firedrill/services/objects
RUN node /firedrill/build/fill-compile-cache.ts services/objects/packages/package.json
USER nobody
CMD ["node", "services/objects/main.ts"]
