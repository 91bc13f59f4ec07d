#!/usr/bin/python3
"""Sends each payment to the client's node. If that fails or takes too long, it retries on the other node."""

import json
import os
import sys
from http.client import HTTPConnection, HTTPException

NODES = sorted(os.environ["RUMORMILL_NODES"].split(), key=lambda node: node != os.environ["RUMORMILL_NODE"])
connections = {node: HTTPConnection(node, 8000, timeout=0.1) for node in NODES}


def pay(payment: str) -> dict[str, object]:
    for node, app in connections.items():
        try:
            app.request("POST", "/pay", payment.encode())
            response = app.getresponse()
            response.read()
            if response.status == 200:
                return {"paid_at": node}
            problem = response.reason
        except (OSError, HTTPException) as error:
            problem = str(error)
            app.close()
        print(f"{node}: {problem}", file=sys.stderr)
    # Code 13 says that the outcome is unknown.
    return {"type": "error", "code": 13, "text": problem}


for line in sys.stdin:
    print(json.dumps(pay(line)), flush=True)
