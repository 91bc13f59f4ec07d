#!/usr/bin/env python3
"""Broadcast in a loop that looks for input and then sleeps for 1 ms. With any argument it forgets to repeat what it told."""
import json, os, random, select, sys, time

me, others, values, unread, next_repeat = None, [], set(), b"", 0


def send(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


while True:
    if b"\n" in unread:
        line, unread = unread.split(b"\n", 1)
        message = json.loads(line)
        me, body = message["dest"], message["body"]
        values.update(body.get("values", []))
        if body["type"] == "init":
            others = [node for node in body["node_ids"] if node != me]
        elif body["type"] == "broadcast":
            values.add(body["message"])
            for other in others:
                send(other, type="tell", values=[body["message"]])
        if "msg_id" in body:
            fields = {"messages": sorted(values)} if body["type"] == "read" else {}
            send(message["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], **fields)
    elif select.select([0], [], [], 0)[0]:
        unread += os.read(0, 65536) or sys.exit()
    elif others and not sys.argv[1:] and time.time() > next_repeat:
        next_repeat = time.time() + random.uniform(0.2, 0.4)
        send(random.choice(others), type="tell", values=sorted(values))
    else:
        time.sleep(0.001)
