"""A site with forms and session cookies. BUG: an edit is acknowledged without a commit."""

import os
from threading import Lock
from urllib.parse import parse_qsl

from web import BUG, Request, Response, database, serve

PAGE = 10
db = database("""
    create table if not exists posts (text);
    create table if not exists topics (path primary key, title);
""")
tokens: dict[str, str] = {}  # the CSRF token of each session
members: set[str] = set()  # the sessions that have logged in
lock = Lock()


def show(request: Request) -> Response:
    if request.path == "/posts":
        page = int(request.query.get("page", 0))
        query = "select text from posts order by rowid desc limit ? offset ?"
        rows = db.execute(query, (PAGE + 1, page * PAGE)).fetchall()
        items = "".join(f"<li>{text}</li>" for (text,) in rows[:PAGE])
        link = f'<a href="?sort=new&amp;page={page + 1}">older</a>' if len(rows) > PAGE else ""
        return Response(200, f"<ul>{items}</ul>{link}")
    row = db.execute("select title from topics where path = ?", (request.path,)).fetchone()
    return Response(200, f"<title>{row[0]}</title><h1>{row[0]}</h1>") if row else Response(404)


def handle(request: Request) -> Response:
    session = request.headers.get("cookie", "").removeprefix("session=")
    form = dict(parse_qsl(request.body))
    if (request.method, request.path) == ("GET", "/login"):
        session, token = os.urandom(8).hex(), os.urandom(8).hex()
        tokens[session] = token
        cookie = {"Set-Cookie": f"session={session}; Path=/; HttpOnly"}
        return Response(200, f'<input name="csrf" value="{token}">', cookie)
    if request.path != "/login" and session not in members:
        return Response(302, "", {"Location": "/login"})
    if request.method == "POST" and form.get("csrf", "") != tokens.get(session):
        return Response(403)
    if request.path == "/login":
        if form.get("password") != os.environ["PASSWORD"]:
            return Response(200, "Wrong password")
        members.add(session)
        return Response(303, "", {"Location": "/posts"})
    with lock:
        if request.method == "GET":
            return show(request)
        if request.path == "/posts":
            db.execute("insert into posts values (?)", (form["text"],))
            db.commit()
        else:
            db.execute("replace into topics values (?, ?)", (request.path, form["title"]))
            if not BUG:
                db.commit()
    return Response(303, "", {"Location": request.path})


serve(handle)
