import os
from contextlib import contextmanager

import django
from django.conf import settings
from django.core.signals import request_finished, request_started
from django.db import connection, transaction

database = {
    "ENGINE": "django.db.backends.postgresql",
    "HOST": "db",
    "NAME": "notes",
    "USER": "notes",
    "PASSWORD": os.environ["DB_PASSWORD"],
}
DATABASES = {"default": database}
DATABASES["default"].setdefault("OPTIONS", {}).update(
    tcp_user_timeout=5000,
    keepalives_idle=2,
    keepalives_interval=1,
)
settings.configure(DATABASES=DATABASES)
django.setup()


@contextmanager
def request_cursor():
    """Sends the same signals as Django's request handler. They manage the connection."""
    request_started.send(None)
    try:
        with connection.cursor() as cursor:
            yield cursor
    finally:
        request_finished.send(None)


with request_cursor() as setup:
    setup.execute("CREATE TABLE IF NOT EXISTS notes (body text)")


def add(body):
    with request_cursor() as cursor:
        cursor.execute("INSERT INTO notes VALUES (%s)", [body])


def has(body):
    with request_cursor() as cursor:
        cursor.execute("SELECT 1 FROM notes WHERE body = %s", [body])
        return cursor.rowcount > 0


def add_all(bodies):
    with request_cursor() as cursor, transaction.atomic():
        for body in bodies:
            cursor.execute("INSERT INTO notes VALUES (%s)", [body])
