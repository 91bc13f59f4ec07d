"""Reads one request on each line of stdin, sends it to the server, and prints one response."""

import json
import os
import sys
from http.client import HTTPConnection, HTTPException

for request in map(json.loads, sys.stdin):
    server = HTTPConnection(os.environ["RUMORMILL_NODE"], 8000, timeout=1)
    try:
        if request["type"] == "add":
            server.request("PUT", "/" + request["name"])
        else:
            server.request("GET", "/")
        response = json.load(server.getresponse())
    except (OSError, HTTPException, ValueError) as error:
        # Code 13 says that the outcome is unknown. Use 11 if the request certainly had no effect.
        response = {"type": "error", "code": 13, "text": repr(error)}
    server.close()
    print(json.dumps(response), flush=True)
