#!/usr/bin/python3
"""Pushes each job to a list, with one call of redis-py."""
import json
import os
import sys

import redis

server = redis.Redis(os.environ["RUMORMILL_NODE"], socket_timeout=2)
for request in map(json.loads, sys.stdin):
    response: dict[str, object] = {}
    try:
        server.rpush("jobs", request["job"])
    except (redis.RedisError, OSError) as error:
        response = {"type": "error", "code": 13, "text": str(error)}
    print(json.dumps(response), flush=True)
