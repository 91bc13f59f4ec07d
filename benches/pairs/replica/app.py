"""A primary, and a replica that follows its log. BUG: it stops following at the first error."""

import os
import time
from threading import Lock, Thread

from web import BUG, Request, Response, call, database, serve

PRIMARY = "store0"
IS_PRIMARY = os.environ["RUMORMILL_NODE"] == PRIMARY
db = database("create table if not exists log (seq integer primary key, key, value)")
lock = Lock()


def follow() -> None:
    while True:
        time.sleep(2)
        with lock:
            (last,) = db.execute("select coalesce(max(seq), 0) from log").fetchone()
        try:
            entries = call(PRIMARY, "GET", f"/log?after={last}")
        except OSError as error:
            print("replication failed:", error, flush=True)
            if BUG:
                return
            continue
        with lock, db:
            db.executemany("insert into log values (?, ?, ?)", entries)


def handle(request: Request) -> Response:
    if request.method == "PUT" and not IS_PRIMARY:
        return Response(200, call(PRIMARY, "PUT", request.path, request.json()))
    key = request.path.removeprefix("/prices/")
    with lock, db:
        if request.method == "PUT":
            db.execute("insert into log values (null, ?, ?)", (key, request.json()["value"]))
            return Response(200, {})
        if request.path == "/log":
            after = int(request.query.get("after", 0))
            return Response(200, db.execute("select * from log where seq > ?", (after,)).fetchall())
        row = db.execute("select value from log where key = ? order by seq desc", (key,)).fetchone()
    return Response(200, {"value": row[0]}) if row else Response(404)


if not IS_PRIMARY:
    Thread(target=follow, daemon=True).start()
serve(handle)
