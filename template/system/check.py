"""Checks that the final list has every name whose addition was acknowledged. The history is on stdin."""

import json
import sys

succeeded = [operation for operation in map(json.loads, sys.stdin) if operation["outcome"] == "ok"]
final = next(operation for operation in succeeded if operation["final"] and operation["op"] == "list")
additions = [operation for operation in succeeded if operation["op"] == "add" and not operation["final"]]
for operation in additions:
    if operation["request"]["name"] not in final["response"]["names"]:
        # The first line goes into the report, and the cited operations into its diagram.
        print(f"{operation['request']['name']} was acknowledged, but is lost")
        print("cite", operation["id"], final["id"])
        sys.exit(1)
