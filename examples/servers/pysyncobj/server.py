#!/usr/bin/python3
"""A set for g-set on the Raft library PySyncObj. It reads requests from TCP port 4000, so its client is socat.

It writes a snapshot whenever the log has as many entries as its first argument says. With `dynamic`, members can be added and removed.
"""
import json
import os
import socket
import socketserver
import sys
from typing import Any

from pysyncobj import (
    SyncObj,
    SyncObjConf,
    SyncObjConsumer,
    SyncObjException,
    replicated,
)


class Elements(SyncObjConsumer):
    def __init__(self) -> None:
        super().__init__()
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


own, data = os.environ["RUMORMILL_ADDRESS"], os.environ["RUMORMILL_DATA"]
members = map(socket.gethostbyname, os.environ["RUMORMILL_NODES_RAFT"].split())
settings = SyncObjConf(
    journalFile=f"{data}/journal",
    fullDumpFile=f"{data}/snapshot",
    logCompactionMinEntries=int(sys.argv[1]),
    dynamicMembershipChange="dynamic" in sys.argv,
)
elements = Elements()
raft = SyncObj(f"{own}:4321", [f"{member}:4321" for member in members if member != own], settings, consumers=[elements])
socketserver.ThreadingTCPServer(("", 4000), Connection).serve_forever()
