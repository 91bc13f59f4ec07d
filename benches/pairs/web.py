"""The little that the services share: an HTTP server, an HTTP client, and SQLite."""

import json
import os
import socket
import socketserver
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, NamedTuple
from urllib.parse import parse_qsl

if TYPE_CHECKING:
    import sqlite3

BUG = os.environ.get("BUG") == "1"
DATA = os.environ.get("RUMORMILL_DATA", ".")


class Request(NamedTuple):
    method: str
    path: str
    query: dict[str, str]
    headers: dict[str, str]
    body: str

    def json(self) -> Any:
        return json.loads(self.body)


class Response(NamedTuple):
    status: int
    body: Any = ""  # a text is sent as it is, and anything else as JSON
    headers: dict[str, str] | None = None


def serve(handle: Callable[[Request], Response]) -> None:
    """Serves port 8000 with a thread for each connection. An OSError becomes a 503."""

    class Handler(socketserver.StreamRequestHandler):
        def read(self) -> Request:
            method, target, _ = self.rfile.readline().decode().split()
            headers = {}
            while (line := self.rfile.readline()) != b"\r\n":
                name, value = line.decode().split(":", 1)
                headers[name.lower()] = value.strip()
            length = int(headers.get("content-length", 0))
            if len(body := self.rfile.read(length)) < length:
                raise ValueError("the body is cut")
            path, _, query = target.partition("?")
            return Request(method, path, dict(parse_qsl(query)), headers, body.decode())

        def write(self, response: Response) -> None:
            status, body, more = response
            kind = "text/html" if isinstance(body, str) else "application/json"
            data = (body if isinstance(body, str) else json.dumps(body)).encode()
            headers = {"Content-Type": kind, "Content-Length": len(data), **(more or {})}
            head = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
            self.wfile.write(f"HTTP/1.1 {status} \r\n{head}\r\n".encode() + data)

        def handle(self) -> None:
            try:
                while True:
                    request = self.read()
                    try:
                        response = handle(request)
                    except OSError as error:
                        response = Response(503, {"error": str(error)})
                    self.write(response)
                    if request.headers.get("connection") == "close":
                        return
            except (OSError, ValueError):
                return

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = daemon_threads = True
        request_queue_size = 64

    with Server(("0.0.0.0", 8000), Handler) as server:
        server.serve_forever(poll_interval=60)


def call(host: str, method: str, path: str, body: Any = None) -> Any:
    """Exchanges JSON with another service. Anything but a whole 2xx is an OSError."""
    data = json.dumps(body)
    head = f"Host: {host}\r\nConnection: close\r\nContent-Length: {len(data)}\r\n"
    with socket.create_connection((host, 8000), timeout=1) as connection:
        connection.sendall(f"{method} {path} HTTP/1.1\r\n{head}\r\n{data}".encode())
        reply = connection.makefile("rb").read()
    if not reply.startswith(b"HTTP/1.1 2"):
        raise OSError(f"{host} answered {reply[:12]!r}")
    try:
        return json.loads(reply.partition(b"\r\n\r\n")[2])
    except ValueError as error:
        raise OSError(f"the answer of {host} is cut") from error


def sync_folder() -> None:
    folder = os.open(DATA, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def database(schema: str) -> "sqlite3.Connection":
    """Opens a database whose commits are durable. Its users must hold a lock."""
    import sqlite3

    db = sqlite3.connect(f"{DATA}/app.db", check_same_thread=False)
    db.executescript(f"pragma journal_mode = wal; pragma synchronous = full; {schema}")
    db.execute("pragma wal_checkpoint").fetchall()  # syncs what a killed process has left
    return db
