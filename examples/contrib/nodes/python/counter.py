#!/usr/bin/env python3
"""A counter whose sum lies in Maelstrom's seq-kv: who is refused by `cas` reads again, and tries once more."""
from gossip_node import run


def setup(node):
    # What was added here and is not in the store yet, and whether an answer of the store is awaited.
    state = {"left": 0, "asks": False, "sum": 0}

    def put():
        if state["left"] and not state["asks"]:
            state["asks"] = True
            node.rpc("seq-kv", {"type": "read", "key": "sum"}, add)

    def add(answer):
        if answer is None or (answer["type"] == "error" and answer["code"] != 20):
            return again()
        now, delta = answer.get("value", 0), state["left"]

        def done(answer):
            if answer and answer["type"] == "cas_ok":
                state["left"] -= delta
                state["sum"] = now + delta
            again()

        cas = {"type": "cas", "key": "sum", "from": now, "to": now + delta, "create_if_not_exists": True}
        node.rpc("seq-kv", cas, done)

    def again():
        state["asks"] = False
        node.after(node.random.randrange(10, 100), put)

    def add_delta(msg):
        state["left"] += msg["body"]["delta"]
        put()
        node.reply(msg, type="add_ok")

    def read(msg):
        # seq-kv may lag behind. Who has written to it sees all that was written before.
        def written(_):
            node.rpc("seq-kv", {"type": "read", "key": "sum"}, told)

        def told(answer):
            if answer and answer["type"] == "read_ok":
                node.reply(msg, type="read_ok", value=answer["value"])
            else:
                node.reply(msg, type="read_ok", value=0)

        node.rpc("seq-kv", {"type": "write", "key": node.id, "value": node.now()}, written)

    node.on("add", add_delta)
    node.on("read", read)


run(setup)
