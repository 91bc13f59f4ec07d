"""Notes and settings in SQLite, behind a login. Sessions are only in memory, so a restart ends them.

With BUG=cache, a setting that exists is changed only in a cache. With BUG=trash, a deleted note is only hidden until the next start.
"""

import json
import os
import secrets
import sqlite3
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

BUG = os.environ.get("BUG")
PAGE_SIZE = 10

db = sqlite3.connect(os.environ["RUMORMILL_DATA"] + "/app.db", isolation_level=None)
db.executescript("""
    PRAGMA synchronous = EXTRA;
    CREATE TABLE IF NOT EXISTS notes (id INTEGER PRIMARY KEY AUTOINCREMENT, title TEXT);
    CREATE TABLE IF NOT EXISTS settings (name TEXT PRIMARY KEY, value TEXT);
    CREATE TEMP TABLE trash (id INTEGER);
""")
settings: dict[str, str] = dict(db.execute("SELECT name, value FROM settings"))
sessions: set[str] = set()


def log_in(password: str) -> tuple[int, object]:
    if password != os.environ["PASSWORD"]:
        return 401, {"error": "wrong password"}
    token = secrets.token_hex(16)
    sessions.add(token)
    return 201, {"token": token}


def list_notes(after: int) -> tuple[int, object]:
    rows = db.execute("SELECT id, title FROM notes WHERE id > ? AND id NOT IN trash ORDER BY id LIMIT ?", [after, PAGE_SIZE]).fetchall()
    link = f"/notes?after={rows[-1][0]}" if len(rows) == PAGE_SIZE else None
    return 200, {"items": [{"id": number, "title": title} for number, title in rows], "next": link}


def route(method: str, path: str, body: Any) -> tuple[int, object]:
    path, _, after = path.partition("?after=")
    match method, path.split("/")[1:]:
        case "GET", ["notes"]:
            return list_notes(int(after or 0))
        case "POST", ["notes"]:
            return 201, {"id": db.execute("INSERT INTO notes (title) VALUES (?)", [body["title"]]).lastrowid}
        case "DELETE", ["notes", number]:
            db.execute("INSERT INTO trash VALUES (?)" if BUG == "trash" else "DELETE FROM notes WHERE id = ?", [number])
            return 200, {}
        case "GET", ["settings", name] if name in settings:
            return 200, {"value": settings[name]}
        case "PUT", ["settings", name]:
            if BUG != "cache" or name not in settings:
                db.execute("INSERT OR REPLACE INTO settings VALUES (?, ?)", [name, body["value"]])
            settings[name] = body["value"]
            return 200, {}
        case _:
            return 404, {"error": "not found"}


class Handler(BaseHTTPRequestHandler):
    timeout = 1

    def answer(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        if self.path == "/sessions":
            status, result = log_in(body["password"])
        elif self.headers.get("Authorization", "").removeprefix("Bearer ") in sessions:
            status, result = route(self.command, self.path, body)
        else:
            status, result = 401, {"error": "please log in"}

        data = json.dumps(result).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_POST = do_PUT = do_DELETE = answer


HTTPServer(("0.0.0.0", 8000), Handler).serve_forever()
