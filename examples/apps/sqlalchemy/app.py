"""A notes service: PUT /notes/KEY, GET /notes/KEY and GET /health."""
import logging

from flask import Flask, abort
from sqlalchemy import exc, text

from pool import engine

app = Flask(__name__)


@app.get("/health")
def health():
    with engine.connect() as connection:
        return connection.scalar(text("SELECT 'ok'"))


@app.put("/notes/<key>")
def write_note(key):
    with engine.begin() as connection:
        connection.execute(text("INSERT INTO notes VALUES (:key) ON CONFLICT DO NOTHING"), {"key": key})
    return key


@app.get("/notes/<key>")
def read_note(key):
    with engine.connect() as connection:
        return connection.scalar(text("SELECT key FROM notes WHERE key = :key"), {"key": key}) or abort(404)


@app.errorhandler(exc.SQLAlchemyError)
def database_error(error):
    app.logger.error(str(error).splitlines()[0])
    return "", 500


with engine.begin() as connection:
    connection.execute(text("CREATE TABLE IF NOT EXISTS notes (key text PRIMARY KEY)"))
logging.getLogger("werkzeug").setLevel(logging.WARNING)
app.run("0.0.0.0", 8080)
