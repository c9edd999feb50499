# The wall clock that can be set, for Redis, Kafka and etcd. Their images copy the folder; no container runs this one.
ARG BASE=debian:trixie-slim
FROM ${BASE} AS compiler
LABEL firedrill.stage=compiler
RUN apt-get update && apt-get install -y --no-install-recommends gcc libc6-dev libfaketime && rm -rf /var/lib/apt/lists/*
WORKDIR /clock
COPY services/clock/late-faketime.c /build/
RUN gcc -O2 -Wall -Wextra -Werror -shared -fPIC -Wl,-z,now -o late-faketime.so /build/late-faketime.c \
 && cp /usr/lib/*/faketime/libfaketimeMT.so.1 .

FROM scratch
COPY --from=compiler /clock /clock
