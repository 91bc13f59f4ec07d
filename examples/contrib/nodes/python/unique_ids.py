#!/usr/bin/env python3
"""Unique ids: the node's name, a number that is drawn when it starts, and a count."""
from gossip_node import run


def setup(node):
    # A node that was killed starts to count again, so its ids need something new.
    life, count = node.random.getrandbits(64), 0

    def generate(msg):
        nonlocal count
        count += 1
        node.reply(msg, type="generate_ok", id=f"{node.id}-{life:x}-{count}")

    node.on("generate", generate)


run(setup)
