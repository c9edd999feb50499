# Debian's Dovecot, which accepts any user name with one password.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages --without '.*perl.*|ucf|systemd.*' dovecot-imapd \
 && useradd --system dovecot && useradd --system dovenull && useradd --create-home vmail
COPY dovecot.conf /etc/dovecot/
EXPOSE 143
CMD ["dovecot", "-F"]
