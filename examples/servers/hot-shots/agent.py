#!/usr/bin/python3 -S
"""Receives StatsD's datagrams, and keeps the latest in a file."""
import os
import socket

listener = socket.socket(type=socket.SOCK_DGRAM)
listener.bind(("", 8125))
while True:
    metric = listener.recv(1500)
    with open(os.environ["RUMORMILL_DATA"] + "/latest", "wb") as file:
        file.write(metric)
