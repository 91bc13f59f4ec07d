#!/usr/bin/python3 -S
"""The file queue of persist-queue for g-set."""
import json
import os
import sys

from persistqueue import Queue

FOLDER = os.environ["RUMORMILL_DATA"]

queue = Queue(FOLDER, tempdir=FOLDER)
for request in map(json.loads, sys.stdin):
    if request["type"] == "add":
        queue.put(request["element"])
        print("{}", flush=True)
    else:
        # Without `task_done`, the elements stay in the files.
        reader = Queue(FOLDER, tempdir=FOLDER)
        print(json.dumps({"value": [reader.get_nowait() for _ in range(reader.qsize())]}), flush=True)
