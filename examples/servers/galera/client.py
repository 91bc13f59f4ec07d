#!/usr/bin/python3
"""A client of Galera for g-set. It writes to and reads from its own node."""
import json
import os
import sys
from typing import Any

import pymysql

connection: Any = None
for line in sys.stdin:
    request = json.loads(line)
    response: dict[str, Any] = {}
    try:
        connection = connection or pymysql.connect(
            host=os.environ["RUMORMILL_ADDRESS"], user="test", database="test", autocommit=True, connect_timeout=2, read_timeout=2
        )
        with connection.cursor() as cursor:
            if request["type"] == "add":
                cursor.execute("INSERT INTO elements VALUES (%s)", (request["element"],))
            else:
                cursor.execute("SELECT element FROM elements ORDER BY element")
                response = {"value": [element for (element,) in cursor]}
    except pymysql.Error as error:
        connection, response = None, {"type": "error", "code": 13, "text": str(error)}
    print(json.dumps(response), flush=True)
