#!/usr/bin/python3
"""Prints the payments of one run. The arguments are the seed and their number."""

import json
import random
import sys

seed, count = map(int, sys.argv[1:])
random.seed(seed)
for number in range(count):
    payer, payee = random.sample(["ann", "bob", "eve"], 2)
    print(json.dumps({"type": "pay", "id": f"p{number}", "payer": payer, "payee": payee, "amount": random.randint(1, 9)}))
# After the faults, the shop must accept a payment again.
print(json.dumps({"type": "pay", "id": "last", "payer": "ann", "payee": "bob", "amount": 1, "final": True}))
