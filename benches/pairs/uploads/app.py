"""Stores uploads as files. BUG: the folder is not synced after the rename."""

import os

from web import BUG, DATA, Request, Response, serve, sync_folder

PAGE = 10


def handle(request: Request) -> Response:
    if request.method == "PUT":
        path = f"{DATA}/{os.path.basename(request.path)}"
        with open(f"{path}.part", "w") as file:
            file.write(request.body)
            file.flush()
            os.fsync(file.fileno())
        os.rename(f"{path}.part", path)
        if not BUG:
            sync_folder()
        return Response(201)
    after = request.query.get("after", "")
    names = sorted(n for n in os.listdir(DATA) if n > after and not n.endswith(".part"))
    files = [{"name": n, "size": os.path.getsize(f"{DATA}/{n}")} for n in names[:PAGE]]
    if len(names) <= PAGE:
        return Response(200, files)
    return Response(200, files, {"Link": f'</files?after={names[PAGE - 1]}>; rel="next"'})


serve(handle)
