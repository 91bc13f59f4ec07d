#!/usr/bin/env python3
"""Programs with a bug, for the saved failures of a release. The argument chooses one.

`server` and `node` keep a set in a file that they never sync. `client` and `check` talk to that server.
`counter` gives out ids from several threads without a lock.
"""

import json
import os
import socket
import sys
import threading
import time

PORT = 7000


def execute(request):
    with open(os.environ["RUMORMILL_DATA"] + "/set", "a+") as file:
        if request["type"] == "add":
            print(request["element"], file=file)
        file.seek(0)
        return {"value": [int(word) for word in file.read().split() if word.isdigit()]} if request["type"] == "read" else {}


def ask(request):
    try:
        with socket.create_connection((os.environ["RUMORMILL_ADDRESS"], PORT), timeout=1) as connection:
            connection.sendall(json.dumps(request).encode() + b"\n")
            return json.loads(connection.makefile().readline())
    except (OSError, ValueError):
        return {"type": "error", "code": 13}


def reply(message, fields):
    body = {"type": message["body"]["type"] + "_ok", "in_reply_to": message["body"]["msg_id"], **fields}
    os.write(1, json.dumps({"src": message["dest"], "dest": message["src"], "body": body}).encode() + b"\n")


def generate(message):
    global counter
    taken = counter
    os.write(journal, b"taken\n")
    counter = taken + 1
    reply(message, {"id": taken} if message["body"]["type"] == "generate" else {})


if sys.argv[1] == "server":
    listener = socket.create_server(("0.0.0.0", PORT))
    while True:
        with listener.accept()[0] as peer:
            peer.sendall(json.dumps(execute(json.loads(peer.makefile().readline()))).encode() + b"\n")
elif sys.argv[1] == "client":
    for line in sys.stdin:
        print(json.dumps(ask(json.loads(line))), flush=True)
elif sys.argv[1] == "check":
    is_acknowledged = ask({"type": "add", "element": 1}) == {}
    time.sleep(3)
    if is_acknowledged and ask({"type": "read"}) == {"value": []}:
        sys.exit("1 is lost")
elif sys.argv[1] == "node":
    for line in sys.stdin:
        reply(json.loads(line), execute(json.loads(line)["body"]))
else:
    counter, journal = 0, os.open(os.devnull, os.O_WRONLY)
    for line in sys.stdin:
        threading.Thread(target=generate, args=(json.loads(line),)).start()
