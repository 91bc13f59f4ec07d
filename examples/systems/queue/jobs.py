#!/usr/bin/python3
"""Prints the jobs of one run. The arguments are the seed and their number."""

import json
import sys

for number in range(int(sys.argv[2])):
    print(json.dumps({"type": "submit", "job": f"job-{number}"}))
# After the faults, the queue must accept a job again, and run it.
print(json.dumps({"type": "submit", "job": "last-job", "final": True}))
