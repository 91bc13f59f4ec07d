#!/usr/bin/python3
"""A client of PostgreSQL for txn-list-append. The argument is the isolation level (default: serializable)."""
import json
import os
import sys
from typing import Any

import psycopg2

LEVEL = sys.argv[1] if sys.argv[1:] else "serializable"
APPEND = "INSERT INTO lists VALUES (%s, %s) ON CONFLICT (key) DO UPDATE SET list = lists.list || excluded.list"


def execute(cursor: Any, action: str, key: int, value: int | None) -> list[Any]:
    if action == "append":
        cursor.execute(APPEND, (key, [value]))
        return [action, key, value]
    cursor.execute("SELECT list FROM lists WHERE key = %s", (key,))
    return [action, key, (cursor.fetchone() or [None])[0]]


connection: Any = None
for line in sys.stdin:
    try:
        if not connection or connection.closed:
            connection = psycopg2.connect(host=os.environ["RUMORMILL_ADDRESS"], user="test", dbname="postgres")
            connection.set_session(isolation_level=LEVEL)
        with connection, connection.cursor() as cursor:
            response: dict[str, Any] = {"txn": [execute(cursor, *step) for step in json.loads(line)["txn"]]}
    except psycopg2.Error as error:
        # The class 40 says that the transaction was rolled back, except 40003. After other errors it may have committed.
        is_aborted = (error.pgcode or "").startswith("40") and error.pgcode != "40003"
        response = {"type": "error", "code": 30 if is_aborted else 13, "text": str(error)}
    print(json.dumps(response), flush=True)
