"""A web server that keeps each name as a file, and never syncs."""

import os
import socket

os.chdir(os.environ["RUMORMILL_DATA"])
listener = socket.create_server(("", 8000))
while True:
    try:
        with listener.accept()[0] as connection, connection.makefile("rb") as request:
            method, path, _ = request.readline().split()
            headers = dict(line.lower().split(b":", 1) for line in iter(request.readline, b"\r\n"))
            request.read(int(headers.get(b"content-length", 0)))
            if method == b"PUT":
                open(os.path.basename(path), "w").close()
            body = b"\n".join(sorted(os.listdir(b".")))
            head = b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n" % len(body)
            connection.sendall(head + body)
    except (OSError, ValueError):
        continue
