#!/usr/bin/python3
"""Waits until the queue is empty. Then each accepted job must have one result, and no job may have two."""

import json
import sys
import time
from collections import Counter

import redis

queue = redis.Redis("redis", decode_responses=True)


def unfinished_jobs() -> set[str]:
    delivered = queue.xinfo_groups("jobs")[0]["last-delivered-id"]
    pending = {entry["message_id"] for entry in queue.xpending_range("jobs", "workers", "-", "+", 100_000)}
    waiting = {entry for entry, _ in queue.xrange("jobs", f"({delivered}")}
    return {fields["job"] for entry, fields in queue.xrange("jobs") if entry in pending or entry in waiting}


deadline = time.monotonic() + 20
while (unfinished := unfinished_jobs()) and time.monotonic() < deadline:
    time.sleep(1)
time.sleep(1)  # A worker may still be busy with a job that is no longer pending.
results = Counter(queue.lrange("done", 0, -1))

history = [json.loads(line) for line in sys.stdin]
for operation in history:
    job = operation["request"]["job"]
    if results[job] > 1:
        print(f"{job} has run {results[job]} times")
    elif results[job] == 0 and job in unfinished:
        print(f"{job} is stuck: it is still in the queue after 20 s")
    elif results[job] == 0 and operation["outcome"] == "ok":
        print(f"{job} is lost: it has left the queue without a result")
    else:
        continue
    # With the final request, the diagram also shows what happened after the job was submitted.
    print("cite", operation["id"], history[-1]["id"])
    sys.exit(1)
