"""A notes service: POST /notes, and GET, PUT and DELETE /notes/ID. `app.py migrate` creates its schema."""
import json
import os
import queue
import re
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2

STATEMENTS = {
    "POST": "INSERT INTO notes (text) VALUES (%(text)s) RETURNING id, text",
    "GET": "SELECT id, text FROM notes WHERE id = %(id)s",
    "PUT": "UPDATE notes SET text = %(text)s WHERE id = %(id)s RETURNING id, text",
    "DELETE": "DELETE FROM notes WHERE id = %(id)s RETURNING id, text",
}

hosts = os.environ["DATABASE_HOSTS"].split(",")
idle = queue.LifoQueue()
slots = threading.Semaphore(20)


class Unavailable(Exception):
    """The statement was not sent."""


def connect():
    global hosts
    try:
        connection = psycopg2.connect(
            host=",".join(hosts), target_session_attrs="read-write", sslmode="disable",
            connect_timeout=2, tcp_user_timeout=3000, keepalives_idle=2, keepalives_interval=1,
        )
    except psycopg2.OperationalError as error:
        raise Unavailable(error) from error
    connection.autocommit = True
    # libpq tries the hosts in order, so put the current primary first.
    hosts = sorted(hosts, key=lambda host: host != connection.info.host)
    return connection


def execute(statement, values):
    if not slots.acquire(timeout=1):
        raise Unavailable("all connections are busy")
    try:
        try:
            connection = idle.get_nowait()
        except queue.Empty:
            connection = connect()
        # After an error, the connection does not return to the pool.
        with connection.cursor() as cursor:
            cursor.execute(statement, values)
            row = cursor.fetchone()
        idle.put(connection)
        return row
    finally:
        slots.release()


class Notes(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def route(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path == "/healthz":
            return 200, {}
        if not re.fullmatch("/notes" if self.command == "POST" else r"/notes/[\w-]+", self.path):
            return 404, {"error": "no such route"}
        try:
            text = json.loads(body)["text"] if self.command in ("POST", "PUT") else None
            row = execute(STATEMENTS[self.command], {"id": self.path.split("/")[-1], "text": text})
        except (ValueError, KeyError, TypeError):
            return 400, {"error": "expected a JSON object with a text"}
        except Unavailable as error:
            return 503, {"error": str(error)}
        except psycopg2.Error as error:
            return 500, {"error": str(error)}
        if row is None:
            return 404, {"error": "no such note"}
        return 201 if self.command == "POST" else 200, {"id": row[0], "text": row[1]}

    def respond(self):
        status, reply = self.route()
        body = json.dumps(reply).encode()
        self.send_response_only(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        try:
            self.end_headers()
            self.wfile.write(body)
        except ConnectionError:
            self.close_connection = True

    do_POST = do_GET = do_PUT = do_DELETE = respond


if sys.argv[1:] == ["migrate"]:
    # After a failover, a sequence could issue the IDs of lost notes again.
    columns = "id text PRIMARY KEY DEFAULT gen_random_uuid()::text, text text NOT NULL"
    connect().cursor().execute(f"CREATE TABLE IF NOT EXISTS notes ({columns})")
else:
    ThreadingHTTPServer.request_queue_size = 128
    ThreadingHTTPServer(("", 8080), Notes).serve_forever()
