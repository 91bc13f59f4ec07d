#!/usr/bin/python3
"""SQLite for g-set. There is no server: the clients share a file. Arguments are pragmas, such as synchronous=OFF."""
import json
import os
import sqlite3
import sys

database = sqlite3.connect(os.environ["RUMORMILL_DATA"] + "/set.db", isolation_level=None)
# With the default, FULL, a power loss can undo the removal of the journal, and so the last commit.
for pragma in ["synchronous=EXTRA", *sys.argv[1:]]:
    database.execute("PRAGMA " + pragma)
database.execute("CREATE TABLE IF NOT EXISTS elements (element INTEGER PRIMARY KEY)")
for line in sys.stdin:
    request = json.loads(line)
    if request["type"] == "add":
        database.execute("INSERT INTO elements VALUES (?)", (request["element"],))
        print("{}", flush=True)
    else:
        print(json.dumps({"value": [row[0] for row in database.execute("SELECT element FROM elements")]}), flush=True)
