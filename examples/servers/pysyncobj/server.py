#!/usr/bin/python3
"""A set for g-set on the Raft library PySyncObj. It reads requests from TCP port 4000, so its client is socat.

With a number as its argument, it writes a snapshot whenever the log has that many entries.
"""
import json
import os
import socketserver
import sys
from typing import Any

from pysyncobj import SyncObj, SyncObjConf, SyncObjException, replicated


class Elements(SyncObj):
    def __init__(self) -> None:
        own = os.environ["RUMORMILL_ADDRESS"]
        others = [f"{address}:4321" for address in os.environ["RUMORMILL_ADDRESSES"].split() if address != own]
        settings = SyncObjConf(journalFile=os.environ["RUMORMILL_DATA"] + "/journal", connectionRetryTime=0.5)
        if sys.argv[1:]:
            settings.fullDumpFile = os.environ["RUMORMILL_DATA"] + "/snapshot"
            settings.logCompactionMinEntries = int(sys.argv[1])
        super().__init__(f"{own}:4321", others, settings)
        self.elements: list[int] = []

    @replicated
    def execute(self, request: dict[str, Any]) -> dict[str, Any]:
        """Reads go through the log, too."""
        if request["type"] == "read":
            return {"value": list(self.elements)}
        self.elements.append(request["element"])
        return {}


class Connection(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        for line in self.rfile:
            try:
                response = elements.execute(json.loads(line), sync=True, timeout=2)
            except SyncObjException as error:
                response = {"type": "error", "code": 13, "text": str(error.errorCode)}
            self.wfile.write(json.dumps(response).encode() + b"\n")


elements = Elements()
socketserver.ThreadingTCPServer(("", 4000), Connection).serve_forever()
