# The image of driver.py. `firedrill up --build-only` creates the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages python3 python3-cassandra python3-pyasyncore
