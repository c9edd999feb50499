# A client area's caching resolvers: Debian's unbound under its agent, and dig.
ARG RUNTIME=firedrill-runtime
FROM ${RUNTIME}
# Docker controls /etc/resolv.conf, so a wrapper makes unbound the default server of dig.
RUN unpack-packages --without 'libpython.*-(stdlib|minimal)' unbound bind9-dnsutils \
 && printf '#!/bin/sh\ncase "$*" in *@*) ;; *) set -- @127.0.0.1 "$@" ;; esac\nexec /usr/bin/dig "$@"\n' >/usr/local/bin/dig \
 && chmod +x /usr/local/bin/dig
# Sources: src/schema src/util src/containers/steering
COPY . /firedrill/
RUN node build/bundle.ts src/containers/steering/resolver/main.ts
USER nobody
CMD ["node", "src/containers/steering/resolver/main.cjs"]
