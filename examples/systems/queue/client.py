#!/usr/bin/python3
"""Submits each job to the queue."""

import json
import sys

import redis

# A job is added only once, also if the library or rumormill repeats the request.
SUBMIT = "if redis.call('SADD', 'submitted', ARGV[1]) == 1 then redis.call('XADD', 'jobs', '*', 'job', ARGV[1]) end"

queue = redis.Redis("redis", socket_timeout=1)
for request in map(json.loads, sys.stdin):
    response: dict[str, object] = {}
    try:
        queue.eval(SUBMIT, 0, request["job"])
    except redis.RedisError as error:
        # Code 13 says that the outcome is unknown.
        response = {"type": "error", "code": 13, "text": str(error)}
    print(json.dumps(response), flush=True)
