# A region's object store: Versity S3 Gateway, and the process that replicates, repairs and catalogs its objects.
# Has a clock variant.
ARG RUNTIME=firedrill-runtime
ARG VERSITY=firedrill-versity
FROM ${VERSITY} AS versity

FROM ${RUNTIME}
RUN unpack-packages openssl \
 && install -d -o nobody /var/lib/firedrill/objects
COPY --from=versity /usr/local/bin/versitygw /usr/local/bin/
ADD .firedrill/artifacts/objects/packages.tar /firedrill/services/objects
COPY src/schema /firedrill/src/schema
COPY src/util /firedrill/src/util
COPY services/shared /firedrill/services/shared
COPY services/objects /firedrill/services/objects
RUN node build/bundle.ts services/objects/main.ts
USER nobody
CMD ["node", "services/objects/main.cjs"]
