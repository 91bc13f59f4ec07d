"""Prints the requests of one run. The arguments are the seed and the number of requests."""

import json
import sys

for number in range(int(sys.argv[2])):
    print(json.dumps({"type": "add", "name": f"name-{number}"}))
# A final request is sent after the faults, and is repeated until it succeeds. A write shows that the server still accepts them.
print(json.dumps({"type": "add", "name": "last", "final": True}))
print(json.dumps({"type": "list", "final": True}))
