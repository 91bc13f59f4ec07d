#!/usr/bin/python3
"""A client of ZooKeeper for lin-kv. With the argument `sync`, each read first waits until its server has caught up with its leader, which may be deposed."""
import json
import os
import sys
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import (
    BadVersionError,
    KazooException,
    NodeExistsError,
    NoNodeError,
)

zookeeper = KazooClient(os.environ["RUMORMILL_ADDRESS"])
zookeeper.start()


def execute(request: dict[str, Any]) -> dict[str, Any]:
    path = f"/{request['key']}"
    if request["type"] == "write":
        try:
            zookeeper.create(path, b"%d" % request["value"])
        except NodeExistsError:
            zookeeper.set(path, b"%d" % request["value"])
        return {}
    if "sync" in sys.argv or request["type"] == "cas":
        zookeeper.sync(path)
    value, status = zookeeper.get(path)
    if request["type"] == "read":
        return {"value": int(value)}
    if int(value) != request["from"]:
        return {"type": "error", "code": 22}
    zookeeper.set(path, b"%d" % request["to"], status.version)
    return {}


for line in sys.stdin:
    try:
        response = execute(json.loads(line))
    except KazooException as error:
        response = {"type": "error", "code": {NoNodeError: 20, BadVersionError: 11}.get(type(error), 13), "text": repr(error)}
    print(json.dumps(response), flush=True)
