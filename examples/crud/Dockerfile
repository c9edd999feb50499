# The notes app. `firedrill up --build-only` creates the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages python3 python3-psycopg2
COPY app.py /
USER nobody
CMD ["python3", "/app.py"]
