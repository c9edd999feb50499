"""A notes service that caches its rendered pages, and ignores the errors of the cache."""
import logging

from flask import Flask, abort, render_template_string
from redis import RedisError
from sqlalchemy import text

from cache import cache
from pool import engine

app = Flask(__name__)


def query(statement, **values):
    with engine.begin() as connection:
        result = connection.execute(text(statement), values)
        return result.scalar() if result.returns_rows else None


def cached(key, render):
    try:
        page = cache.get(key)
        if page is None:
            page = render()
            cache.setex(key, 60, page)
        return page
    except RedisError as error:
        app.logger.warning("cache error: %s", error)
        return render()


@app.get("/health")
def health():
    return query("SELECT 'ok'")


@app.get("/health/cache")
def cache_health():
    """For monitoring only. A load balancer that probes this path removes the app when the cache is down."""
    return str(cache.ping())


@app.put("/notes/<key>")
def write_note(key):
    query("INSERT INTO notes VALUES (:key) ON CONFLICT DO NOTHING", key=key)
    return key


@app.get("/notes/<key>")
def read_note(key):
    note = query("SELECT key FROM notes WHERE key = :key", key=key) or abort(404)
    return cached(key, lambda: render_template_string("<p>{{ note }}</p>", note=note))


query("CREATE TABLE IF NOT EXISTS notes (key text PRIMARY KEY)")
logging.getLogger("werkzeug").setLevel(logging.WARNING)
app.run("0.0.0.0", 8080)
