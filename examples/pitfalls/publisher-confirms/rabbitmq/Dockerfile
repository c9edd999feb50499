# RabbitMQ from Debian's packages. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages --without 'python3.*|libpython3.*|systemd.*|cron.*|logrotate|locales.*|libc-l10n' rabbitmq-server \
 && mkdir -p /etc/rabbitmq /var/lib/rabbitmq
# One scheduler that does not spin leaves the CPUs to the other containers.
ENV HOME=/var/lib/rabbitmq RABBITMQ_LOGS=- RABBITMQ_NODENAME=rabbit@localhost LANG=C.UTF-8 \
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none"
EXPOSE 5672
HEALTHCHECK --interval=2s --start-period=3m CMD ["bash", "-c", ": </dev/tcp/127.0.0.1/5672"]
CMD ["/usr/lib/rabbitmq/bin/rabbitmq-server"]
