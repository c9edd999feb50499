# Synapse from PyPI. firedrill builds the base images.
ARG DOWNLOADER=firedrill-downloader
FROM ${DOWNLOADER} AS build
RUN unpack-packages python3 python3-pip
RUN pip install --only-binary :all: --no-compile --target /packages matrix-synapse==1.163.2 psycopg2-binary==2.9.13

FROM firedrill-debian
RUN unpack-packages python3 curl
COPY --from=build /packages /opt/synapse
ENV PYTHONPATH=/opt/synapse PATH=/opt/synapse/bin:$PATH
# The import caches the bytecode, which shortens each start.
RUN python3 -c 'import synapse.app.homeserver'
EXPOSE 8008
# The official image has a check of the same URL.
HEALTHCHECK --start-period=60s --interval=5s --timeout=5s CMD curl -fsS http://localhost:8008/health
CMD ["python3", "-m", "synapse.app.homeserver", "-c", "/data/homeserver.yaml"]
