"""Keeps settings in one JSON file. BUG: the file is rewritten in place, without a rename."""

import json
import os
from threading import Lock

from web import BUG, DATA, Request, Response, serve, sync_folder

FILE = f"{DATA}/settings.json"
lock = Lock()


def load() -> dict[str, str]:
    try:
        with open(FILE) as file:
            return dict(json.load(file))
    except (FileNotFoundError, ValueError):
        return {}


def save(settings: dict[str, str]) -> None:
    with open(FILE if BUG else f"{FILE}.new", "w") as file:
        json.dump(settings, file)
        file.flush()
        os.fsync(file.fileno())
    if not BUG:
        os.rename(f"{FILE}.new", FILE)
    sync_folder()


def handle(request: Request) -> Response:
    key = request.path.removeprefix("/settings/")
    with lock:
        settings = load()
        if request.method == "PUT":
            settings[key] = request.json()["value"]
            save(settings)
    return Response(200, {"value": settings[key]}) if key in settings else Response(404)


serve(handle)
