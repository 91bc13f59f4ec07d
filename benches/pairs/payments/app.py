"""Charges cards for clients that retry. BUG: the idempotency keys are only in memory."""

from threading import Lock

from web import BUG, Request, Response, database, serve

PAGE = 10
db = database("create table if not exists charges (id integer primary key, key, memo, cents)")
seen = {} if BUG else dict(db.execute("select key, id from charges"))
lock = Lock()


def charge(key: str, memo: str, cents: int) -> Response:
    if key not in seen:
        with db:
            row = db.execute("insert into charges values (null, ?, ?, ?)", (key, memo, cents))
        seen[key] = row.lastrowid
    return Response(201, {"id": seen[key]})


def handle(request: Request) -> Response:
    with lock:
        if request.method == "POST":
            body = request.json()
            return charge(request.headers["idempotency-key"], body["memo"], body["cents"])
        query = "select id, memo from charges where id > ? order by id limit ?"
        rows = db.execute(query, (int(request.query.get("cursor", 0)), PAGE)).fetchall()
    data = [{"id": number, "memo": memo} for number, memo in rows]
    return Response(200, {"data": data, "cursor": rows[-1][0] if len(rows) == PAGE else None})


serve(handle)
