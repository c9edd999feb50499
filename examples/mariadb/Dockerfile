# Debian's MariaDB, with the variables of the official image. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages --without '.*perl.*' mariadb-server-core mariadb-client \
 && useradd --system mysql \
 && install -d -o mysql -g mysql /var/lib/mysql /run/mysqld
COPY my.cnf /etc/mysql/
COPY start.sh monitor.sh /
USER mysql
EXPOSE 3306
ENTRYPOINT ["bash", "/start.sh"]
