# Debian's Roundcube on Apache with mod_php, as in the official image. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages --without '.*perl.*|ucf|systemd.*|mariadb.*|default-mysql.*|dbconfig.*' \
      roundcube-core roundcube-mysql apache2-bin libapache2-mod-php8.4 php8.4-mysql php8.4-cli media-types tzdata \
 && printf 'extension=%s\n' mysqlnd pdo pdo_mysql ctype mbstring intl dom xml iconv fileinfo \
      | tee /etc/php/8.4/cli/php.ini >/etc/php/8.4/apache2/php.ini \
 && echo zend_extension=opcache >>/etc/php/8.4/apache2/php.ini \
 && ln -s php8.4 /usr/bin/php
COPY httpd.conf /etc/
COPY config.inc.php /etc/roundcube/
COPY create-tables.php /
EXPOSE 80
CMD ["apache2", "-f", "/etc/httpd.conf", "-DFOREGROUND"]
