#!/usr/bin/env python3
"""Checks the history on stdin. If the lock has one holder at a time, no ticket is drawn twice."""

import json
import sys

drawn_by: dict[int, int] = {}
for operation in map(json.loads, sys.stdin):
    if operation["outcome"] == "ok":
        ticket = operation["response"]["ticket"]
        if ticket in drawn_by:
            print(f"ticket {ticket} was drawn twice, so the lock had two holders")
            print("cite", drawn_by[ticket], operation["id"])
            sys.exit(1)
        drawn_by[ticket] = operation["id"]
