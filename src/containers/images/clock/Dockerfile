# The library that skews a wall clock, and its files. Other images copy /clock; this image never runs.
ARG DEBIAN=firedrill-debian
FROM ${DEBIAN} AS compiler
LABEL firedrill.stage=compiler
COPY src/containers/images/clock/skew.c /build/
# Without the C library and its inline functions, the result requires no symbol versions. Before glibc 2.34, dlsym is in
# libdl, a name that musl also accepts. Programs pass null pointers where glibc's headers forbid them.
# Removing the compiler in the same step saves Docker from storing it as a layer.
RUN unpack-packages --without 'lib.*san[0-9]|binutils-common|libgprofng0' gcc libc6-dev \
 && mkdir /clock \
 && gcc -O2 -Wall -Wextra -Werror -shared -fPIC -nostdlib -D__NO_INLINE__ '-D__nonnull(parameters)=' \
      -o /clock/skew.so /build/skew.c -Wl,-z,now,--no-as-needed -l:libdl.so.2 \
 && printf 0 >/clock/setting && install -m 666 /dev/null /clock/receipts \
 && rm -rf /usr/libexec/gcc /usr/lib/gcc /usr/lib/linux /usr/include /usr/bin/*-linux-gnu-* /usr/lib/*/*.a

FROM scratch
COPY --from=compiler /clock /clock
