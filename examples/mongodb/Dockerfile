# conda-forge's build of MongoDB for x86-64, with Debian's libraries. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE} AS server
ADD https://conda.anaconda.org/conda-forge/linux-64/mongodb-8.3.7-hc064ac0_0.conda /tmp/mongodb.zip
RUN echo 'eaa4aba5483788f59751707d11d225eced7dbc0798828876b568a6ba77e72d3b  /tmp/mongodb.zip' | sha256sum -c \
 && unpack-packages busybox zstd libatomic1 libcurl4t64 \
 && busybox unzip -p /tmp/mongodb.zip 'pkg-*' | tar -x --zstd --occurrence -C /usr/local bin/mongod \
 && mkdir -p /data/db

# The package has no mongosh.
FROM server
RUN unpack-packages python3-pymongo
COPY initiate.py /srv/
