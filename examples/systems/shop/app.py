"""The web application. A POST moves money between two accounts, and clients may repeat it with the same id.

A key in Redis refuses a payment that is already in progress. With BUG=retry, that is the only guard against repeats.
"""

import json
import os
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import psycopg2
import redis

BUG = os.environ.get("BUG")
cache = redis.Redis("cache", socket_timeout=0.1)
thread = threading.local()


def connection() -> Any:
    if not hasattr(thread, "db") or thread.db.closed:
        thread.db = psycopg2.connect(
            host="db", user="shop", dbname="postgres", sslmode="disable", tcp_user_timeout=500, keepalives_idle=1, keepalives_interval=1
        )
    return thread.db


def transfer(payment: dict[str, Any]) -> None:
    with connection() as db, db.cursor() as sql:
        sql.execute("SELECT FROM accounts WHERE name IN (%(payer)s, %(payee)s) ORDER BY name FOR UPDATE", payment)
        if BUG != "retry":
            sql.execute("SELECT FROM payments WHERE id = %(id)s", payment)
            if sql.rowcount:
                return
        sql.execute(
            """INSERT INTO payments VALUES (%(id)s, %(payer)s, %(payee)s, %(amount)s);
               UPDATE accounts SET balance = balance - %(amount)s WHERE name = %(payer)s;
               UPDATE accounts SET balance = balance + %(amount)s WHERE name = %(payee)s""",
            payment,
        )
    print("charged", payment["id"], file=sys.stderr)


def pay(payment: dict[str, Any]) -> str:
    try:
        if not cache.set(payment["id"], "in progress", nx=True, ex=5):
            return "409 Conflict"
        try:
            transfer(payment)
        finally:
            with suppress(redis.RedisError):  # The key also expires.
                cache.delete(payment["id"])
    except (psycopg2.Error, redis.RedisError) as error:
        print(f"{payment['id']} failed: {error!r}", file=sys.stderr)
        return "503 Service Unavailable"
    return "200 OK"


def app(request: dict[str, Any], respond: Callable[..., object]) -> list[bytes]:
    respond(pay(json.load(request["wsgi.input"])), [("Content-Length", "0")])
    return []
