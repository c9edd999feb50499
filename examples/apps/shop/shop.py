"""A shop with known dependencies. It sets no timeouts, like most apps. TIMEOUTS=yes adds two, a circuit
breaker, and late acknowledgments of jobs."""
import multiprocessing
import os
import socket
import threading
import time
import urllib.request

from celery import Celery
from django.conf import settings
from redis import RedisError
from redis.backoff import NoBackoff
from redis.retry import Retry

FIXED = os.environ["TIMEOUTS"] == "yes"
TIMEOUTS = {"socket_timeout": 1, "socket_connect_timeout": 1, "retry": Retry(NoBackoff(), 0)}
settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "db", "NAME": "shop", "USER": "shop",
                           "PASSWORD": os.environ["DB_PASSWORD"], "CONN_MAX_AGE": 600, "CONN_HEALTH_CHECKS": True}},
    # IGNORE_EXCEPTIONS is the documented way to make the cache optional.
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": "redis://cache",
                        "OPTIONS": {"CONNECTION_POOL_KWARGS": TIMEOUTS} if FIXED else {"IGNORE_EXCEPTIONS": True}}},
)

from django.core.cache import cache
from django.core.wsgi import get_wsgi_application
from django.db import Error, connection
from django.http import HttpResponse
from django.urls import path

celery = Celery("shop", broker="redis://broker")
celery.conf.update(task_ignore_result=True, broker_connection_retry_on_startup=True)
if FIXED:
    # Redis returns the jobs of a killed worker after this many seconds. In production, it must exceed any job's duration.
    celery.conf.update(task_acks_late=True, broker_transport_options={"visibility_timeout": 3})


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


# With --preload, all of gunicorn's workers share these flags.
unavailable = {"cache": multiprocessing.Event(), "rates": multiprocessing.Event()}


def read_optional(name, read):
    """Returns None after an error. If FIXED, later requests skip the dependency until it answers again."""
    if unavailable[name].is_set():
        return None
    try:
        return read()
    except (OSError, RedisError):
        if FIXED:
            unavailable[name].set()
            threading.Thread(target=await_return, args=(name, read), daemon=True).start()
        return None


def await_return(name, read):
    while True:
        try:
            read()
            unavailable[name].clear()
            return
        except (OSError, RedisError):
            time.sleep(0.5)


def load_product():
    return sql("SELECT 'anvil'")[0]


def product(request):
    cached = read_optional("cache", lambda: cache.get_or_set("product", load_product, 600))
    return HttpResponse(cached or load_product())


def checkout(request, key):
    read_optional("rates", lambda: urllib.request.urlopen("http://rates:8000", timeout=1 if FIXED else None).read())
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
