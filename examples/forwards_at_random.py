#!/usr/bin/env python3
"""A broadcast node that forwards each new value once, to a few random peers. The argument is their number (default: 2)."""

import itertools
import json
import random
import sys
from typing import Any

FANOUT = int(sys.argv[1]) if len(sys.argv) > 1 else 2


def send(src: str, dest: str, body: dict[str, Any]) -> None:
    print(json.dumps({"src": src, "dest": dest, "body": body}), flush=True)


nodes: list[str] = []
values: list[int] = []
reply_ids = itertools.count()
for line in sys.stdin:
    message = json.loads(line)
    me, sender, body = message["dest"], message["src"], message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body.get("msg_id")}
    if body["type"] == "init":
        nodes = body["node_ids"]
    elif body["type"] == "read":
        reply["messages"] = values
    elif body["type"] == "broadcast" and body["message"] not in values:
        values.append(body["message"])
        peers = [node for node in nodes if node not in (me, sender)]
        for peer in random.sample(peers, min(FANOUT, len(peers))):
            send(me, peer, {"type": "broadcast", "message": body["message"]})
    if "msg_id" in body:
        send(me, sender, {**reply, "msg_id": next(reply_ids)})
