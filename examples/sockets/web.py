#!/usr/bin/env python3
"""A broadcast node with threads and HTTP. With any argument it gives a request up after its first timeout."""
import http.server, json, sys, threading, time, urllib.request

values, peers = set(), []
client = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        values.update(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.send_response_only(204)
        self.end_headers()


def post(peer, value):
    while True:
        try:
            return client.open(f"http://{peer}:8000", json.dumps([value]).encode(), timeout=1).close()
        except OSError:
            if sys.argv[1:]:
                return
            time.sleep(0.1)


threading.Thread(target=http.server.ThreadingHTTPServer(("", 8000), Handler).serve_forever, daemon=True).start()
for line in sys.stdin:
    request = json.loads(line)
    me, body = request["dest"], request["body"]
    response = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "init":
        peers = [node for node in body["node_ids"] if node != me]
    elif body["type"] == "broadcast":
        values.add(body["message"])
        for peer in peers:
            threading.Thread(target=post, args=(peer, body["message"]), daemon=True).start()
    elif body["type"] == "read":
        response["messages"] = sorted(values)
    print(json.dumps({"src": me, "dest": request["src"], "body": response}), flush=True)
