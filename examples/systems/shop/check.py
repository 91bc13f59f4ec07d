#!/usr/bin/python3
"""Compares the database with the history on stdin: each payment is booked at most once, none is lost, and the balances fit."""

import json
import sys
from collections import Counter
from typing import NoReturn

import psycopg2


def fail(sentence: str, *operation_ids: int) -> NoReturn:
    print(sentence)
    if operation_ids:
        print("cite", *operation_ids)
    sys.exit(1)


db = psycopg2.connect(host="db", user="shop", dbname="postgres")
db.set_session(isolation_level="REPEATABLE READ")
sql = db.cursor()
sql.execute("SELECT id, payer, payee, amount FROM payments")
payments = sql.fetchall()
sql.execute("SELECT name, balance FROM accounts")
balances = dict(sql.fetchall())

bookings = Counter(payment[0] for payment in payments)
for operation in map(json.loads, sys.stdin):
    request = operation["request"]
    if bookings[request["id"]] > 1:
        fail(f"{request['payer']} was charged {bookings[request['id']]} times for payment {request['id']}", operation["id"])
    if bookings[request["id"]] == 0 and operation["outcome"] == "ok":
        fail(f"payment {request['id']} was acknowledged, but is not booked", operation["id"])

expected = dict.fromkeys(balances, 1000)
for _, payer, payee, amount in payments:
    expected[payer] -= amount
    expected[payee] += amount
if balances != expected:
    fail(f"the balances are {balances}, but the payments add up to {expected}")
