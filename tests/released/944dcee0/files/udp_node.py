#!/usr/bin/env python3
"""A broadcast node that sends each value once over UDP, so that a lost packet loses the value."""

import io
import json
import select
import socket
import sys

PORT = 7000
udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
udp.bind(("0.0.0.0", PORT))
# Without a buffer, `select` sees every line that has not been read.
stdin = io.FileIO(sys.stdin.fileno())
values, peers = set(), []

while True:
    if udp in select.select([stdin, udp], [], [])[0]:
        values.add(json.loads(udp.recv(100)))
        continue
    line = stdin.readline()
    if not line:
        break
    request = json.loads(line)
    me, body = request["dest"], request["body"]
    response = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "init":
        peers = [node for node in body["node_ids"] if node != me]
    elif body["type"] == "broadcast":
        values.add(body["message"])
        for peer in peers:
            udp.sendto(json.dumps(body["message"]).encode(), (peer, PORT))
    elif body["type"] == "read":
        response["messages"] = sorted(values)
    print(json.dumps({"src": me, "dest": request["src"], "body": response}), flush=True)
