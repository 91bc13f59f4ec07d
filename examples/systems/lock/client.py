#!/usr/bin/env python3
"""Draws a ticket for each request: takes the lock, reads a counter, works, and writes the next number.

The lock is a key with a lease, which can expire while its holder is slow or cut off. So the write is guarded: it succeeds
only if the client still holds the lock. With BUG=unguarded, the client trusts that it does.
"""

import json
import os
import sys
import time
from base64 import b64decode, b64encode
from http.client import HTTPConnection, HTTPException
from typing import Any

BUG = os.environ.get("BUG")
etcd = HTTPConnection(os.environ["RUMORMILL_NODE"], 2379, timeout=1.5)


def encode(text: str) -> str:
    return b64encode(text.encode()).decode()


LOCK, COUNTER = encode("lock"), encode("counter")


def call(method: str, **arguments: object) -> Any:
    etcd.request("POST", f"/v3/{method}", json.dumps(arguments).encode())
    response = etcd.getresponse()
    if response.status != 200:
        raise HTTPException(response.read().decode())
    return json.load(response)


def draw() -> dict[str, object]:
    lease = call("lease/grant", TTL=1)["ID"]
    is_free = {"key": LOCK, "target": "CREATE", "create_revision": 0}
    take, read = {"request_put": {"key": LOCK, "lease": lease}}, {"request_range": {"key": COUNTER}}
    taken = call("kv/txn", compare=[is_free], success=[take, read])
    if not taken.get("succeeded"):
        # Code 11 says that the request had no effect.
        return {"type": "error", "code": 11, "text": "the lock is taken"}
    found = taken["responses"][1]["response_range"].get("kvs")
    ticket = int(b64decode(found[0]["value"])) + 1 if found else 1

    time.sleep(0.3)  # The work that the lock protects.

    is_mine = {"key": LOCK, "target": "CREATE", "create_revision": taken["header"]["revision"]}
    write, release = {"request_put": {"key": COUNTER, "value": encode(str(ticket))}}, {"request_delete_range": {"key": LOCK}}
    if not call("kv/txn", compare=[] if BUG == "unguarded" else [is_mine], success=[write, release]).get("succeeded"):
        return {"type": "error", "code": 11, "text": "the lease has expired"}
    return {"ticket": ticket}


for _ in sys.stdin:
    try:
        response = draw()
    except (OSError, HTTPException) as error:
        etcd.close()
        # Code 13 says that the outcome is unknown.
        response = {"type": "error", "code": 13, "text": str(error)}
    print(json.dumps(response), flush=True)
