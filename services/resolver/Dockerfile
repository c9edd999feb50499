# A client area's caching resolver: Debian's unbound, configured at start from the environment and /etc/hosts.
ARG DEBIAN=firedrill-debian
FROM ${DEBIAN}
RUN unpack-packages --without 'libpython.*-(stdlib|minimal)' unbound
COPY services/resolver/entrypoint.sh /firedrill/services/resolver/
USER nobody
ENTRYPOINT ["sh", "/firedrill/services/resolver/entrypoint.sh"]
