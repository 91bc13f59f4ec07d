#!/usr/bin/env python3
"""A key-value store on Raft, for the workload lin-kv. It has one bug, which docs/tutorials/maelstrom.md finds.

Its state is only in memory, so it does not survive crashes.
"""

import json
import os
import random
import select
import sys
import time
from typing import Any, TextIO

Body = dict[str, Any]

HEARTBEAT_SECONDS = 0.25
ELECTION_SECONDS = (0.75, 1.5)


def write_line(stream: TextIO, line: str) -> None:
    # Like `print` with `flush=True`, which reads the clock in some versions of Python.
    os.write(stream.fileno(), f"{line}\n".encode())


class Raft:
    def __init__(self, name: str, nodes: list[str]) -> None:
        self.name = name
        self.peers = [node for node in nodes if node != name]
        self.majority = len(nodes) // 2 + 1
        self.role = "follower"
        self.term = 0
        self.leader: str | None = None
        self.voted_for: str | None = None
        self.votes: set[str] = set()
        self.log: list[Body] = [{"term": 0}]
        self.commit = 0
        self.store: dict[Any, Any] = {}
        self.next: dict[str, int] = {}
        self.match: dict[str, int] = {}
        # Seeded, so that every version of Python draws the same timeouts.
        self.random = random.Random(f"{name}/{len(nodes)}")
        self.postpone_election()

    def say(self, text: str) -> None:
        write_line(sys.stderr, f"{self.role} in term {self.term}: {text}")

    def send(self, node: str, **body: Any) -> None:
        write_line(sys.stdout, json.dumps({"src": self.name, "dest": node, "body": body}))

    def reply(self, request: Body, **body: Any) -> None:
        self.send(request["client"], in_reply_to=request["msg_id"], **body)

    def set_deadline(self, seconds: float) -> None:
        # In whole milliseconds, because each version of Python takes other microseconds to get here.
        self.deadline = round(time.monotonic() + seconds, 3)

    def postpone_election(self) -> None:
        self.set_deadline(self.random.uniform(*ELECTION_SECONDS))

    def on_deadline(self) -> None:
        if self.role == "leader":
            self.replicate()
            return
        self.role, self.term, self.leader = "candidate", self.term + 1, None
        self.voted_for, self.votes = self.name, set()
        self.postpone_election()
        self.say("no word from a leader, asking for votes")
        for peer in self.peers:
            self.send(peer, type="ask_vote", term=self.term, last=[self.log[-1]["term"], len(self.log)])
        self.count_vote(self.name)

    def on_message(self, sender: str, body: Body) -> None:
        if body.get("term", 0) > self.term:
            if self.role == "leader":
                self.say(f"stepping down, {sender} is in term {body['term']}")
                self.postpone_election()
            self.role, self.term, self.leader, self.voted_for = "follower", body["term"], None, None
        is_current = body.get("term") == self.term
        match body["type"]:
            case "read" | "write" | "cas":
                self.on_request({"client": sender} | body)
            case "ask_vote":
                is_up_to_date = body["last"] >= [self.log[-1]["term"], len(self.log)]
                if is_current and is_up_to_date and self.voted_for in (None, sender):
                    self.voted_for = sender
                    self.postpone_election()
                    self.send(sender, type="vote", term=self.term)
            case "vote" if is_current and self.role == "candidate":
                self.count_vote(sender)
            case "append" if is_current:
                self.on_append(sender, body)
            case "append":
                self.send(sender, type="refused", term=self.term, length=len(self.log))
            case "appended" if is_current and self.role == "leader":
                self.match[sender] = max(self.match[sender], body["match"])
                self.next[sender] = self.match[sender] + 1
                self.commit_replicated()
            case "refused" if is_current and self.role == "leader":
                self.next[sender] = max(1, min(self.next[sender] - 1, body["length"]))

    def on_request(self, request: Body) -> None:
        if self.role != "leader":
            if self.leader:
                self.send(self.leader, **request)
            else:
                self.reply(request, type="error", code=11, text="no leader is known")
            return
        if request["type"] == "read":  # A shortcut: reads change nothing, so they skip the log.
            self.say(f"reading key {request['key']} from the local store")
            self.reply(request, **self.execute(request))
            return
        self.log.append({"term": self.term, "request": request})
        self.replicate()
        self.commit_replicated()

    def on_append(self, leader: str, body: Body) -> None:
        self.role, self.leader = "follower", leader
        self.postpone_election()
        after = body["after"]
        if after >= len(self.log) or self.log[after]["term"] != body["after_term"]:
            self.send(leader, type="refused", term=self.term, length=len(self.log))
            return
        for index, entry in enumerate(body["entries"], after + 1):
            if index < len(self.log) and self.log[index]["term"] != entry["term"]:
                self.say(f"dropping entries from {index} on")
                del self.log[index:]
            if index == len(self.log):
                self.log.append(entry)
        match = after + len(body["entries"])
        self.apply(min(body["commit"], match))
        self.send(leader, type="appended", term=self.term, match=match)

    def count_vote(self, voter: str) -> None:
        self.votes.add(voter)
        if len(self.votes) >= self.majority:
            self.role = "leader"
            self.next = dict.fromkeys(self.peers, len(self.log))
            self.match = dict.fromkeys(self.peers, 0)
            self.say("elected")
            self.replicate()

    def replicate(self) -> None:
        self.set_deadline(HEARTBEAT_SECONDS)
        for peer in self.peers:
            after = self.next[peer] - 1
            entries = {"after": after, "after_term": self.log[after]["term"], "entries": self.log[after + 1 :]}
            self.send(peer, type="append", term=self.term, commit=self.commit, **entries)

    def commit_replicated(self) -> None:
        index = sorted([len(self.log) - 1, *self.match.values()])[-self.majority]
        if self.log[index]["term"] == self.term:
            self.apply(index)

    def apply(self, commit: int) -> None:
        while self.commit < commit:
            self.commit += 1
            entry = self.log[self.commit]
            response = self.execute(entry["request"])
            if self.role == "leader" and entry["term"] == self.term:
                self.reply(entry["request"], **response)

    def execute(self, request: Body) -> Body:
        key = request["key"]
        if request["type"] == "write":
            self.store[key] = request["value"]
            return {"type": "write_ok"}
        if key not in self.store:
            return {"type": "error", "code": 20, "text": "no such key"}
        if request["type"] == "read":
            return {"type": "read_ok", "value": self.store[key]}
        if self.store[key] != request["from"]:
            return {"type": "error", "code": 22, "text": "the key has another value"}
        self.store[key] = request["to"]
        return {"type": "cas_ok"}


def main() -> None:
    node: Raft | None = None
    unfinished_line = b""
    while True:
        timeout = max(0, node.deadline - time.monotonic()) if node else None
        if select.select([sys.stdin], [], [], timeout)[0]:
            if not (data := os.read(sys.stdin.fileno(), 65536)):
                return
            *lines, unfinished_line = (unfinished_line + data).split(b"\n")
            for message in map(json.loads, lines):
                sender, body = message["src"], message["body"]
                if node:
                    node.on_message(sender, body)
                else:
                    node = Raft(body["node_id"], body["node_ids"])
                    node.reply(body | {"client": sender}, type="init_ok")
        if node and time.monotonic() >= node.deadline:
            node.on_deadline()


if __name__ == "__main__":
    main()
