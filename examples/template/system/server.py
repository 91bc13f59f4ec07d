"""A tiny store of names: PUT /names/NAME adds one, and GET /names lists them. Replace it with your server."""

import json
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

DATA = Path(os.environ["RUMORMILL_DATA"])
FOLDER = os.open(DATA, os.O_RDONLY)


class Handler(BaseHTTPRequestHandler):
    def do_PUT(self) -> None:
        (DATA / Path(self.path).name).touch()
        os.fsync(FOLDER)  # Remove this line to see a failure: a power loss then loses names.
        self.respond({})

    def do_GET(self) -> None:
        self.respond({"names": sorted(os.listdir(DATA))})

    def respond(self, body: object) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


print(f"starting with {len(os.listdir(DATA))} names", flush=True)
ThreadingHTTPServer(("0.0.0.0", 8000), Handler).serve_forever()
