# Flask, Requests and gunicorn from Debian's packages. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE}
RUN unpack-packages python3 python3-flask python3-requests gunicorn \
 && mkdir -p /etc/ssl/certs && cat /usr/share/ca-certificates/mozilla/*.crt >/etc/ssl/certs/ca-certificates.crt \
 && python3 -c 'import flask, gunicorn.app.wsgiapp, requests'
COPY app.py /srv/
WORKDIR /srv
USER nobody
CMD ["gunicorn", "--bind", ":8080", "--threads", "8", "--worker-tmp-dir", "/dev/shm", "app:app"]
