# Compiles the linearizability checker for `register` drills. go.sum pins the Porcupine module.
ARG DEBIAN=firedrill-debian
FROM ${DEBIAN} AS compiler
LABEL firedrill.stage=compiler
COPY .firedrill/artifacts/ca /build/ca
COPY src/containers/porcupine/go.mod src/containers/porcupine/go.sum src/containers/porcupine/main.go /build/
RUN unpack-packages golang-go \
 && SSL_CERT_FILE=/build/ca/bundle.pem CGO_ENABLED=0 GOTOOLCHAIN=local GOGC=400 \
    go build -C /build -trimpath -gcflags='all=-dwarf=false' -ldflags='-s -w' -o /porcupine \
 && rm -rf /root/go /root/.cache /usr/lib/go-* /usr/share/go-*

FROM scratch
COPY --from=compiler /porcupine /porcupine
USER 65534
CMD ["/porcupine", "/input.json"]
