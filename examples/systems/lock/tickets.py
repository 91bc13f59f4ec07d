#!/usr/bin/env python3
"""Prints the requests of one run. The arguments are the seed and their number."""

import json
import sys

for _ in range(int(sys.argv[2])):
    print(json.dumps({"type": "draw"}))
# After the faults, the lock must become free again.
print(json.dumps({"type": "draw", "final": True}))
