# Wagtail's project template, from PyPI. firedrill builds the base images.
ARG DOWNLOADER=firedrill-downloader
FROM ${DOWNLOADER} AS build
RUN unpack-packages python3 python3-pip
RUN pip install --only-binary :all: --no-compile --target /packages wagtail==8.0.1 django==5.2.20 \
      'psycopg[binary]==3.3.11' dj-database-url==3.2.0 django-redis==7.0.0 gunicorn==27.0.1 whitenoise==6.12.0

FROM firedrill-debian
RUN unpack-packages python3 tzdata
COPY --from=build /packages /opt/wagtail
ENV PYTHONPATH=/opt/wagtail PYTHONUNBUFFERED=1
WORKDIR /srv
RUN python3 -m wagtail.bin.wagtail start mysite . && python3 manage.py collectstatic --noinput
COPY settings.py mysite/settings/docker.py
ENV DJANGO_SETTINGS_MODULE=mysite.settings.docker
EXPOSE 8000
CMD ["python3", "-m", "gunicorn", "mysite.wsgi", "--bind", ":8000", "--workers", "2", "--threads", "4", "--preload"]
