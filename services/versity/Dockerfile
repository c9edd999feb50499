# Versity S3 Gateway, compiled from the Go module proxy, whose checksum database verifies every module. The image of the object store
# copies the program; no container runs this one. The CA bundle that the download may need is in no image that runs.
ARG BASE=debian:trixie-slim
FROM ${BASE} AS compiler
LABEL firedrill.stage=compiler
RUN apt-get update && apt-get install -y --no-install-recommends golang-go ca-certificates && rm -rf /var/lib/apt/lists/*
COPY .firedrill/artifacts/ca /build/ca
# Debian's Go is too old for it, and fetches a newer one as a module.
RUN SSL_CERT_DIR=/etc/ssl/certs:/build/ca CGO_ENABLED=0 GOTOOLCHAIN=go1.27.3 GOBIN=/build GOGC=400 \
    go install -trimpath -ldflags='-s -w' github.com/versity/versitygw/cmd/versitygw@v1.8.0 \
 && rm -rf /root/go /root/.cache

FROM scratch
COPY --from=compiler /build/versitygw /versitygw
