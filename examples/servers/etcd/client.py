#!/usr/bin/python3
"""A client of etcd for the workload lin-kv. With the argument `serializable`, reads may be stale."""

import json
import os
import sys

import etcd3

etcd = etcd3.client(os.environ["RUMORMILL_ADDRESS"], timeout=1)
for request in map(json.loads, sys.stdin):
    key = str(request["key"])
    response: dict[str, object] = {}
    try:
        if request["type"] == "read":
            value, _ = etcd.get(key, serializable="serializable" in sys.argv)
            response = {"type": "error", "code": 20} if value is None else {"value": int(value)}
        elif request["type"] == "write":
            etcd.put(key, str(request["value"]))
        elif not etcd.replace(key, str(request["from"]), str(request["to"])):
            response = {"type": "error", "code": 22}
    except etcd3.Etcd3Exception as error:
        # gRPC waits for seconds before it connects again, but a new channel connects at once.
        etcd.close()
        etcd = etcd3.client(os.environ["RUMORMILL_ADDRESS"], timeout=1)
        response = {"type": "error", "code": 13, "text": repr(error)}
    print(json.dumps(response), flush=True)
