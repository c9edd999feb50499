# For the build stages of examples that download packages. It trusts the CAs of the machine that built it, such as a proxy's.
ARG DEBIAN=firedrill-debian
FROM ${DEBIAN}
RUN unpack-packages curl
COPY .firedrill/artifacts/ca/bundle.pem /etc/ssl/certs/ca-certificates.crt
ENV SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt
ENV NODE_EXTRA_CA_CERTS=$SSL_CERT_FILE PIP_CERT=$SSL_CERT_FILE
