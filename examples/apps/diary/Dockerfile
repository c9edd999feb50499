# firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages python3 sqlite3 && mkdir /data /uploads /keys
COPY app.py /srv/
EXPOSE 8080
CMD ["python3", "-u", "/srv/app.py"]
