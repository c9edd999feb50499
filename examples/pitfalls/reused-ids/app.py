"""A notes API: POST /TEXT returns an ID for GET /ID. IDS is "counter", like AUTO_INCREMENT, or "random"."""
import os
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis

first, second = (redis.Redis(host, socket_timeout=1, decode_responses=True) for host in ["redis1", "redis2"])


def create(primary, text):
    note_id = primary.incr("last-id") if os.environ["IDS"] == "counter" else uuid.uuid4()
    primary.hset("notes", str(note_id), text)
    return f'{{"id": "{note_id}"}}'


class Notes(BaseHTTPRequestHandler):
    def do_POST(self):
        self.respond(create)

    def do_GET(self):
        self.respond(lambda primary, note_id: primary.hget("notes", note_id) or "")

    def respond(self, command):
        try:
            body = command(second if second.role()[0] == "master" else first, self.path[1:])
            status = 200 if body else 404
        except redis.RedisError as error:
            status, body = 500, str(error)
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(body.encode())


ThreadingHTTPServer.request_queue_size = 256
ThreadingHTTPServer(("", 8080), Notes).serve_forever()
