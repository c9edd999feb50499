# Published as versity/versitygw:v1.8.0
# If that pull fails, this compiles Versity S3 Gateway from the Go module proxy, verified against the checksum database.
# The object store image copies only the static binary, so the CA bundle is not part of any image that runs.
ARG DEBIAN=firedrill-debian
FROM ${DEBIAN} AS compiler
LABEL firedrill.stage=compiler
COPY .firedrill/artifacts/ca /build/ca
# Debian's Go is too old for it, and fetches a newer one as a module.
# Most of the code is SDKs for backends that are not used here, so only the standard library (TLS, hashes) is optimized.
RUN unpack-packages --without 'golang.*-src' golang-go \
 && SSL_CERT_FILE=/build/ca/bundle.pem CGO_ENABLED=0 GOTOOLCHAIN=go1.27.3 GOBIN=/build GOGC=400 \
    go install -trimpath -gcflags='all=-dwarf=false -N -l' -gcflags='std=-dwarf=false' -ldflags='-s -w' \
      github.com/versity/versitygw/cmd/versitygw@v1.8.0 \
 && rm -rf /root/go /root/.cache /usr/lib/go-*

FROM scratch
COPY --from=compiler /build/versitygw /usr/local/bin/versitygw
