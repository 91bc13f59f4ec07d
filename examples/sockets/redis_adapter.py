#!/usr/bin/env python3
"""Redis with replicas as a node for lin-kv. The first node is the primary, and gets all writes.

Reads go to the node's own server. With the argument read-primary they go to the primary, too.
"""
import json, socket, subprocess, sys, threading, time

CAS = """local value = redis.call('GET', KEYS[1])
if not value then return 20 elseif value ~= ARGV[1] then return 22 end
redis.call('SET', KEYS[1], ARGV[2]) return 0"""
# All nodes share one folder, so no server may write a file.
NO_FILES = ["--save", "", "--repl-diskless-sync-delay", "0", "--repl-diskless-load", "swapdb"]
stdout_lock = threading.Lock()


def command(host, *words):
    """Sends a command in Redis' protocol, and returns the reply as text, or None."""
    with socket.create_connection((host, 6379), timeout=0.3) as connection:
        connection.sendall((f"*{len(words)}\r\n" + "".join(f"${len(str(word))}\r\n{word}\r\n" for word in words)).encode())
        replies = connection.makefile()
        reply = replies.readline().strip()
        if not reply or reply[0] == "-":
            raise OSError(reply)
        return None if reply == "$-1" else replies.readline().strip() if reply[0] == "$" else reply[1:]


def start_server(body):
    global primary
    primary = body["node_ids"][0]
    role = [] if body["node_id"] == primary else ["--replicaof", primary, "6379"]
    subprocess.Popen(["redis-server", "--protected-mode", "no", *NO_FILES, *role], stdin=subprocess.DEVNULL, stdout=sys.stderr)
    # Computing takes no virtual time, so after any sleep the server is listening.
    time.sleep(0.01)


def execute(body):
    """Returns the fields of the response."""
    if body["type"] == "init":
        start_server(body)
    elif body["type"] == "read":
        value = command(primary if "read-primary" in sys.argv else "127.0.0.1", "GET", body["key"])
        return {"type": "error", "code": 20} if value is None else {"value": int(value)}
    elif body["type"] == "write":
        command(primary, "SET", body["key"], body["value"])
    elif code := int(command(primary, "EVAL", CAS, 1, body["key"], body["from"], body["to"])):
        return {"type": "error", "code": code}
    return {}


def answer(request):
    body = request["body"]
    try:
        fields = execute(body)
    except OSError as error:
        # With this code the request may or may not have taken effect.
        fields = {"type": "error", "code": 13, "text": str(error)}
    response = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **fields}
    with stdout_lock:
        print(json.dumps({"src": request["dest"], "dest": request["src"], "body": response}), flush=True)


for line in sys.stdin:
    threading.Thread(target=answer, args=(json.loads(line),)).start()
