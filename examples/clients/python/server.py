"""POST /TEXT adds a note, and GET /TEXT finds it. PUT / adds each line of its body, in one transaction."""
import sys
import time
import traceback
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import notes


def notes_in(lines):
    """A line such as "+65" stands for 65 s of other work within the transaction."""
    for line in lines.split("\n"):
        if line.startswith("+"):
            time.sleep(int(line))
        else:
            yield line


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def respond(self):
        body = self.path[1:]
        status = 200
        try:
            if self.command == "POST":
                notes.add(body)
            elif self.command == "PUT":
                notes.add_all(notes_in(self.rfile.read(int(self.headers["Content-Length"])).decode()))
            elif not notes.has(body):
                status = 404
        except Exception as error:
            sys.stderr.write(traceback.format_exception_only(error)[0].splitlines()[0] + "\n")
            status = 500
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    do_GET = do_POST = do_PUT = respond


class Server(ThreadingHTTPServer):
    request_queue_size = 512

    def handle_error(self, request, client_address):
        """Ignores clients that have stopped waiting."""


Server(("", 8080), Handler).serve_forever()
