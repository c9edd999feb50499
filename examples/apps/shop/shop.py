"""A shop with known dependencies. It sets no timeouts, like most apps. TIMEOUTS=yes adds two."""
import os
import socket
import time
import urllib.request

from celery import Celery
from django.conf import settings

FIXED = os.environ["TIMEOUTS"] == "yes"
TIMEOUTS = {"SOCKET_TIMEOUT": 0.05, "SOCKET_CONNECT_TIMEOUT": 0.05} if FIXED else {}
settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "db", "NAME": "shop", "USER": "shop",
                           "PASSWORD": os.environ["DB_PASSWORD"], "CONN_MAX_AGE": 600, "CONN_HEALTH_CHECKS": True}},
    # The documented way to make the cache optional.
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": "redis://cache",
                        "OPTIONS": {"IGNORE_EXCEPTIONS": True, **TIMEOUTS}}},
)

from django.core.cache import cache
from django.core.wsgi import get_wsgi_application
from django.db import Error, connection
from django.http import HttpResponse
from django.urls import path

celery = Celery("shop", broker="redis://broker")
celery.conf.update(task_ignore_result=True, broker_connection_retry_on_startup=True)


def sql(text, *values):
    with connection.cursor() as cursor:
        cursor.execute(text, values)
        return cursor.fetchone() if cursor.description else None


def store(key):
    sql("INSERT INTO orders VALUES (%s) ON CONFLICT DO NOTHING", key)


@celery.task(name="fulfil")
def fulfil(key):
    # Without this loop, the worker drops its jobs while the database is down, and never reconnects.
    while True:
        try:
            return store(key)
        except Error:
            connection.close()
            time.sleep(0.5)


def product(request):
    return HttpResponse(cache.get_or_set("product", lambda: sql("SELECT 'anvil'")[0], 600))


def checkout(request, key):
    try:
        urllib.request.urlopen("http://rates:8000", **({"timeout": 0.05} if FIXED else {})).read()
    except OSError:
        pass  # The rates are optional too.
    store(key)
    with socket.socket(type=socket.SOCK_DGRAM) as statsd:
        statsd.sendto(b"orders:1|c", ("rates", 8125))
    return HttpResponse(key)


def enqueue(request, key):
    fulfil.delay(key)
    return HttpResponse(key, status=202)


def order(request, key):
    return HttpResponse(key) if sql("SELECT 1 FROM orders WHERE key = %s", key) else HttpResponse(status=404)


urlpatterns = [path("ping", lambda request: HttpResponse("pong")), path("product", product),
               path("checkout/<key>", checkout), path("jobs/<key>", enqueue), path("orders/<key>", order)]
application = get_wsgi_application()

if __name__ == "__main__":
    sql("CREATE TABLE IF NOT EXISTS orders (key text PRIMARY KEY)")
