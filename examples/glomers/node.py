"""What all nodes here share: it reads messages, answers requests, and asks peers and services. Standard library only."""
import json, os, sys, threading


class Refused(Exception):
    """A request was refused with an error code, or not answered in time (code 0)."""

    def __init__(self, code, text=""):
        super().__init__(code, text)
        self.code, self.text = code, text


class Node:
    def __init__(self):
        self.id, self.ids, self.handlers, self.lock = None, [], {}, threading.RLock()
        self._writing, self._waiting = threading.Lock(), {}
        # An answer may arrive after a restart, so each start numbers its requests from another point.
        self._count = int.from_bytes(os.urandom(6), "big")

    def on(self, kind):
        """The function that follows takes (src, body) of this kind, and returns the fields of its answer, or None."""
        return lambda function: self.handlers.setdefault(kind, function)

    def send(self, dest, **body):
        line = json.dumps({"src": self.id, "dest": dest, "body": body})
        with self._writing:
            print(line, flush=True)

    def rpc(self, dest, timeout=1.0, **body):
        """Asks a peer or a service, and waits for the answer."""
        with self._writing:
            self._count += 1
            number = self._count
        self._waiting[number] = answer = [threading.Event(), None]
        self.send(dest, msg_id=number, **body)
        answer[0].wait(timeout)
        del self._waiting[number]
        reply = answer[1] or {"type": "error", "code": 0, "text": f"{dest} did not answer"}
        if reply["type"] == "error":
            raise Refused(reply["code"], reply.get("text"))
        return reply

    def _handle(self, src, body):
        try:
            fields = self.handlers[body["type"]](src, body)
        except Refused as refused:
            fields = {"type": "error", "code": refused.code or 13, "text": str(refused.text)}
        if "msg_id" in body and fields is not None:
            self.send(src, **{"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **fields})

    def run(self):
        for line in sys.stdin:
            message = json.loads(line)
            src, body = message["src"], message["body"]
            waiting = self._waiting.get(body.get("in_reply_to"))
            if waiting:
                waiting[1] = body
                waiting[0].set()
            elif body["type"] == "init":
                self.id, self.ids = body["node_id"], body["node_ids"]
                self.handlers.setdefault("init", lambda src, body: {})(src, body)
                self.send(src, type="init_ok", in_reply_to=body["msg_id"])
            elif body["type"] in self.handlers:
                threading.Thread(target=self._handle, args=(src, body), daemon=True).start()
