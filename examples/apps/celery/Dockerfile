# Flask, Celery and psycopg2 from Debian's packages. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
# The import caches the bytecode, which shortens each start.
RUN unpack-packages python3 python3-flask python3-celery python3-redis python3-psycopg2 \
 && python3 -c 'import celery.bin.celery, celery.apps.worker, flask, kombu.transport.redis, psycopg2'
COPY shop.py /srv/
WORKDIR /srv
USER nobody
