"""Keeps each album as a document. BUG: no lock is held between reading and saving it."""

import json
import os
from contextlib import nullcontext
from threading import Lock
from typing import Any

from web import BUG, DATA, Request, Response, serve, sync_folder

lock = nullcontext() if BUG else Lock()


def load(path: str) -> Any:
    try:
        with open(path) as file:
            return json.load(file)
    except FileNotFoundError:
        return {"cover": None, "photos": []}


def save(path: str, album: Any) -> None:
    draft = f"{path}.{os.urandom(8).hex()}"
    with open(draft, "w") as file:
        json.dump(album, file)
        file.flush()
        os.fsync(file.fileno())
    os.rename(draft, path)
    sync_folder()


def handle(request: Request) -> Response:
    path = f"{DATA}/{int(request.path.split('/')[2])}.json"
    with lock:
        album = load(path)
        if request.method == "GET":
            return Response(200, album)
        if request.method == "PATCH":
            album["cover"] = request.json()["cover"]
        else:
            album["photos"].append(request.json()["name"])
        save(path, album)
    return Response(200, {})


serve(handle)
