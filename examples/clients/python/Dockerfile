# firedrill builds the base images.
ARG DOWNLOADER=firedrill-downloader
FROM ${DOWNLOADER} AS build
RUN unpack-packages python3 python3-pip
ARG CLIENT
COPY ${CLIENT}/requirements.txt .
RUN pip install --only-binary :all: --target /packages -r requirements.txt

FROM firedrill-debian
# The import caches the bytecode, which shortens each start.
RUN unpack-packages python3 && python3 -c 'import asyncio, decimal, http.server, importlib.metadata, logging.config'
COPY --from=build /packages /usr/local/lib/python3.13/dist-packages
WORKDIR /srv
COPY server.py .
ARG CLIENT
ARG SETTINGS
COPY ${CLIENT}/${SETTINGS}.py notes.py
USER nobody
CMD ["python3", "server.py"]
