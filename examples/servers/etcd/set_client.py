#!/usr/bin/python3
"""A client of etcd for g-set. Each element is a key.

With the argument `lock`, one key has all elements, and a client holds a lock of etcd while it reads, changes and writes that key.
With `guard` as well, the write succeeds only if the client still holds the lock.
"""
import json
import os
import sys
import time
from typing import Any

import etcd3
import grpc

etcd = etcd3.client(os.environ["RUMORMILL_ADDRESS"], timeout=2)


def read() -> list[int]:
    if "lock" in sys.argv:
        return json.loads(etcd.get("set")[0] or "[]")
    return [int(value) for value, _ in etcd.get_prefix("set/")]


def add_with_lock(element: int) -> bool:
    lease = etcd.lease(ttl=2)
    is_free, take = etcd.transactions.create("lock") == 0, etcd.transactions.put("lock", str(lease.id), lease)
    if not etcd.transaction([is_free], [take], [])[0]:
        return False
    elements = [*read(), element]
    time.sleep(0.3)  # The work that the lock protects.
    guard = [etcd.transactions.value("lock") == str(lease.id)] if "guard" in sys.argv else []
    is_written = etcd.transaction(guard, [etcd.transactions.put("set", json.dumps(elements))], [])[0]
    if lease.remaining_ttl > 0:
        lease.revoke()
    return bool(is_written)


def execute(request: dict[str, Any]) -> dict[str, Any]:
    if request["type"] == "read":
        return {"value": read()}
    if "lock" in sys.argv:
        return {} if add_with_lock(request["element"]) else {"type": "error", "code": 11, "text": "another client has the lock"}
    etcd.put(f"set/{request['element']}", str(request["element"]))
    return {}


for line in sys.stdin:
    try:
        response = execute(json.loads(line))
    except (etcd3.Etcd3Exception, grpc.RpcError) as error:
        # gRPC waits for seconds before it connects again, but a new channel connects at once.
        etcd.close()
        etcd = etcd3.client(os.environ["RUMORMILL_ADDRESS"], timeout=2)
        response = {"type": "error", "code": 13, "text": repr(error)}
    print(json.dumps(response), flush=True)
