#!/usr/bin/python3
"""Takes jobs from the stream `jobs`, and appends each finished job to the list `done`.

A job stays pending until it is acknowledged. If that takes too long, any worker takes it over. So the work may be
repeated, but only one result counts.

BUG=lost   acknowledges a job before the work.
BUG=stuck  never takes a job over.
BUG=twice  stores a result although another worker has finished the job.
"""

import os
import time
from typing import Any

import redis

BUG = os.environ.get("BUG")
NAME = os.environ["RUMORMILL_NODE"]
LEASE_MS = 500
FINISH = "if redis.call('XACK', 'jobs', 'workers', ARGV[1]) == 1 then redis.call('RPUSH', 'done', ARGV[2]) end"

queue = redis.Redis("redis", socket_timeout=1, decode_responses=True)


def take() -> Any:
    if BUG != "stuck" and (overdue := queue.xautoclaim("jobs", "workers", NAME, LEASE_MS, "0-0", count=1)[1]):
        print("took over", overdue[0][1]["job"], flush=True)
        return overdue
    streams = queue.xreadgroup("workers", NAME, {"jobs": ">"}, count=1, block=LEASE_MS)
    return streams[0][1] if streams else []


def run(entry: str, job: str) -> None:
    if BUG == "lost":
        queue.xack("jobs", "workers", entry)
    print("working on", job, flush=True)
    time.sleep(0.1)
    if BUG in ("lost", "twice"):
        queue.pipeline().xack("jobs", "workers", entry).rpush("done", job).execute()
    else:
        queue.eval(FINISH, 0, entry, job)


while True:
    try:
        for entry, fields in take():
            run(entry, fields["job"])
    except redis.RedisError as error:
        print(repr(error), flush=True)
        time.sleep(0.2)
