#!/usr/bin/env python3
"""A cluster of etcd as nodes for lin-kv. With the argument serializable, reads may be stale.

Each start of a node empties its folder below ./etcd-data. So test one seed at a time, and use no fault that ends a node.
"""

import base64
import http.client
import json
import shutil
import subprocess
import sys
import threading
from typing import Any

Body = dict[str, Any]

UNKNOWN_OUTCOME, NO_SUCH_KEY, OTHER_VALUE = 13, 20, 22
stdout_lock = threading.Lock()


def encode(value: object) -> str:
    return base64.b64encode(str(value).encode()).decode()


def call(method: str, **request: object) -> Body:
    """Calls the node's own server through its JSON gateway."""
    connection = http.client.HTTPConnection("127.0.0.1", 2379, timeout=0.9)
    try:
        connection.request("POST", f"/v3/kv/{method}", json.dumps(request))
        reply: Body = json.load(connection.getresponse())
    finally:
        connection.close()
    if "error" in reply:
        raise OSError(reply["error"])
    return reply


def start_server(me: str, nodes: list[str]) -> None:
    folder = f"etcd-data/{me}"
    shutil.rmtree(folder, ignore_errors=True)
    peers = {node: f"http://10.0.{node[1:]}.1:2380" for node in nodes}
    options = {
        "name": me,
        "data-dir": folder,
        "listen-peer-urls": "http://0.0.0.0:2380",
        "initial-advertise-peer-urls": peers[me],
        "listen-client-urls": "http://127.0.0.1:2379",
        "advertise-client-urls": "http://127.0.0.1:2379",
        "initial-cluster": ",".join(f"{node}={url}" for node, url in peers.items()),
    }
    arguments = [f"--{name}={value}" for name, value in options.items()]
    subprocess.Popen(["etcd", *arguments], stdin=subprocess.DEVNULL, stdout=sys.stderr)


def execute(body: Body) -> Body:
    """Returns the fields of the response."""
    if body["type"] == "init":
        start_server(body["node_id"], body["node_ids"])
        return {}
    key = encode(body["key"])
    if body["type"] == "write":
        call("put", key=key, value=encode(body["value"]))
        return {}
    if body["type"] == "read":
        entries = call("range", key=key, serializable="serializable" in sys.argv).get("kvs")
        if not entries:
            return {"type": "error", "code": NO_SUCH_KEY}
        return {"value": int(base64.b64decode(entries[0]["value"]))}
    reply = call(
        "txn",
        compare=[{"key": key, "target": "VALUE", "value": encode(body["from"])}],
        success=[{"request_put": {"key": key, "value": encode(body["to"])}}],
        failure=[{"request_range": {"key": key}}],
    )
    if reply.get("succeeded"):
        return {}
    exists = "kvs" in reply["responses"][0]["response_range"]
    return {"type": "error", "code": OTHER_VALUE if exists else NO_SUCH_KEY}


def answer(request: Body) -> None:
    body = request["body"]
    try:
        fields = execute(body)
    except (OSError, http.client.HTTPException) as error:
        fields = {"type": "error", "code": UNKNOWN_OUTCOME, "text": str(error)}
    response = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **fields}
    with stdout_lock:
        print(json.dumps({"src": request["dest"], "dest": request["src"], "body": response}), flush=True)


for line in sys.stdin:
    threading.Thread(target=answer, args=(json.loads(line),)).start()
