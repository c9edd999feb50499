# The SQLAlchemy example with redis-py and Redis, from Debian's packages. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
# The import caches the bytecode, which shortens each start.
RUN unpack-packages python3 python3-flask python3-sqlalchemy python3-psycopg2 busybox \
 && ln -s /usr/bin/busybox /usr/local/bin/wget \
 && python3 -c 'import flask, psycopg2.extras, sqlalchemy.dialects.postgresql'
RUN unpack-packages redis-server python3-redis && python3 -c 'import redis'
ARG CACHE=cache.py
COPY sqlalchemy/fixed/pool.py redis-cache/app.py redis-cache/${CACHE} /srv/
USER nobody
CMD ["python3", "/srv/app.py"]
