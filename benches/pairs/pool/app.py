"""A gateway with a pool of slots for its backend. BUG: a call that fails keeps its slot."""

import os
from threading import Lock, Semaphore

from web import BUG, Request, Response, call, database, serve

PAGE = 10
pool = Semaphore(3)
lock = Lock()


def gateway(request: Request) -> Response:
    if not pool.acquire(timeout=1):
        return Response(503, {"error": "no free connection"})
    target = f"/tickets?offset={request.query.get('offset', 0)}"
    try:
        reply = call("backend", request.method, target, request.json() if request.body else None)
    except OSError:
        if not BUG:
            pool.release()
        return Response(502, {"error": "the backend is away"})
    pool.release()
    return Response(200, reply)


def backend(request: Request) -> Response:
    with lock, db:
        if request.method == "POST":
            db.execute("insert into tickets values (?)", (request.json()["subject"],))
            return Response(201, {})
        query = "select subject from tickets order by rowid limit ? offset ?"
        rows = db.execute(query, (PAGE, int(request.query["offset"])))
        return Response(200, {"tickets": [{"subject": subject} for (subject,) in rows]})


if os.environ["RUMORMILL_ROLE"] == "gateway":
    serve(gateway)
else:
    db = database("create table if not exists tickets (subject)")
    serve(backend)
