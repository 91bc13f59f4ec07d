"""The web application. POST /orders places an order, and GET /orders lists them.

Clients may repeat an order with the same Idempotency-Key. With BUG=claim, that key is committed before the order is.
"""

import json
import os
import sys
from collections.abc import Callable
from functools import cache
from http.client import HTTPException
from typing import Any
from urllib.request import urlopen

import psycopg2

BUG = os.environ.get("BUG")


@cache
def connect() -> Any:
    return psycopg2.connect(
        host="db", user="shop", dbname="postgres", sslmode="disable", tcp_user_timeout=500, keepalives_idle=1, keepalives_interval=1
    )


def place_order(key: str, quantity: int) -> str:
    with connect() as db, db.cursor() as sql:
        sql.execute("INSERT INTO claims VALUES (%s) ON CONFLICT DO NOTHING", [key])
        if not sql.rowcount:
            return "200 OK"
        if BUG == "claim":
            db.commit()

        with urlopen("http://api.prices.test:8000/price.txt", timeout=0.5) as response:
            price = int(response.read())
        sql.execute("INSERT INTO orders VALUES (%s, %s, %s)", [key, quantity, price])
        sql.execute("UPDATE stock SET units = units - %s", [quantity])
    return "201 Created"


def list_orders() -> bytes:
    with connect() as db, db.cursor() as sql:
        sql.execute("SELECT key, quantity FROM orders")
        return json.dumps([{"key": key, "quantity": quantity} for key, quantity in sql]).encode()


def app(request: dict[str, Any], respond: Callable[..., object]) -> list[bytes]:
    status = "200 OK"
    body = b""
    try:
        if request["REQUEST_METHOD"] == "POST":
            status = place_order(request["HTTP_IDEMPOTENCY_KEY"], json.load(request["wsgi.input"])["quantity"])
        else:
            body = list_orders()
    except (psycopg2.Error, OSError, HTTPException) as error:
        print(f"request failed: {error!r}", file=sys.stderr)
        connect.cache_clear()
        status = "503 Service Unavailable"
    respond(status, [("Content-Length", str(len(body)))])
    return [body]
