"""Takes orders, which a worker ships. BUG: a job that a worker has claimed never expires."""

import os
import time
from threading import Lock

from web import BUG, Request, Response, call, database, serve

PAGE = 10
LEASE = float("inf") if BUG else 5.0
SCHEMA = "create table if not exists orders (ref unique, shipped default 0, due default 0)"
lock = Lock()


def handle(request: Request) -> Response:
    with lock, db:
        if request.method == "GET":
            query = "select ref from orders where shipped >= ? order by rowid limit ? offset ?"
            skip = (int(request.query.get("page", 1)) - 1) * PAGE
            rows = db.execute(query, (request.path == "/shipments", PAGE, skip))
            return Response(200, {"items": [{"ref": ref} for (ref,) in rows]})
        if request.path == "/orders":
            db.execute("insert or ignore into orders (ref) values (?)", (request.json()["ref"],))
            return Response(202, {})
        if request.path == "/done":
            db.execute("update orders set shipped = 1 where ref = ?", (request.json(),))
            return Response(200, {})
        query = "update orders set due = ? where not shipped and due < ? returning ref"
        jobs = db.execute(query, (time.time() + LEASE, time.time())).fetchall()
        return Response(200, [ref for (ref,) in jobs])


def work() -> None:
    while True:
        try:
            for ref in call("api", "POST", "/claim"):
                time.sleep(0.05)  # prints the label
                call("api", "POST", "/done", ref)
        except OSError as error:
            print("will try again:", error, flush=True)
        time.sleep(1)


if os.environ["RUMORMILL_ROLE"] == "worker":
    work()
else:
    db = database(SCHEMA)
    serve(handle)
