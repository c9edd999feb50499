# Libraries that skew the wall clock of Redis, Kafka and etcd. Their images copy /clock; this image never runs.
ARG DEBIAN=firedrill-debian
FROM ${DEBIAN} AS compiler
LABEL firedrill.stage=compiler
COPY testbed/images/clock/late-faketime.c /build/
# Removing the compiler in the same step saves Docker from storing it as a layer.
RUN unpack-packages --without 'lib.*san[0-9]|binutils-common|libgprofng0' gcc libc6-dev libfaketime \
 && mkdir /clock \
 && gcc -O2 -Wall -Wextra -Werror -shared -fPIC -Wl,-z,now -o /clock/late-faketime.so /build/late-faketime.c \
 && cp /usr/lib/*/faketime/libfaketimeMT.so.1 /clock \
 && rm -rf /usr/libexec/gcc /usr/lib/gcc /usr/lib/linux /usr/include /usr/bin/*-linux-gnu-* /usr/lib/*/*.a

FROM scratch
COPY --from=compiler /clock /clock
