"""A guestbook on MongoDB: PUT /entries/KEY and GET /entries/KEY."""
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from pymongo import MongoClient
from pymongo.errors import PyMongoError

entries = MongoClient(os.environ["MONGO_URL"], serverSelectionTimeoutMS=2000).get_default_database().entries


def route(method, key):
    """Returns the status."""
    if method == "PUT":
        entries.create_index("key", unique=True)
        entries.replace_one({"key": key}, {"key": key}, upsert=True)
    return 200 if entries.find_one({"key": key}) else 404


class Handler(BaseHTTPRequestHandler):
    def respond(self):
        key = self.path.removeprefix("/entries/")
        try:
            status = route(self.command, key)
        except PyMongoError:
            status = 503
        self.send_response(status)
        self.end_headers()
        self.wfile.write(key.encode() if status == 200 else b"")

    do_GET = do_PUT = respond

    def log_message(self, *_arguments):
        pass


ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer(("", 8080), Handler).serve_forever()
