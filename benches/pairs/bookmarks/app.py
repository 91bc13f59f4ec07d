"""Numbers bookmarks, and logs each change. BUG: after a restart, numbers are used again."""

import json
import os
from itertools import count
from threading import Lock

from web import BUG, DATA, Request, Response, serve, sync_folder

PAGE = 10
bookmarks: dict[int, str] = {}
lock = Lock()


def apply(number: int, title: str | None) -> None:
    if title is None:
        bookmarks.pop(number, None)
    else:
        bookmarks[number] = title


def record(number: int, title: str | None) -> None:
    os.write(log, f"\n{json.dumps([number, title])}".encode())
    os.fsync(log)
    apply(number, title)


def replay() -> int:
    highest = 0
    with open(f"{DATA}/log", errors="replace") as file:
        for line in file:
            try:
                number, title = json.loads(line)
            except ValueError:
                continue  # torn, so it was never acknowledged
            apply(number, title)
            highest = max(highest, number)
    return len(bookmarks) if BUG else highest


def handle(request: Request) -> Response:
    with lock:
        if request.method == "POST":
            number = next(numbers)
            record(number, request.json()["title"])
            return Response(201, "", {"Location": f"/bookmarks/{number}"})
        if request.method == "DELETE":
            number = int(request.path.removeprefix("/bookmarks/"))
            if number not in bookmarks:
                return Response(404)
            record(number, None)
            return Response(200)
        rest = sorted(n for n in bookmarks if n > int(request.query.get("after", 0)))
        results = [{"id": n, "title": bookmarks[n]} for n in rest[:PAGE]]
    link = f"/bookmarks?after={rest[PAGE - 1]}" if len(rest) > PAGE else None
    return Response(200, {"results": results, "next": link})


log = os.open(f"{DATA}/log", os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
os.fsync(log)
sync_folder()
numbers = count(replay() + 1)
serve(handle)
