#!/usr/bin/python3
"""Looks up each peer with multicast DNS, and fails unless that peer has found all the others."""
import os
import socket
import sys

from zeroconf import Zeroconf

SERVICE, TIMEOUT_MILLIS = "_peer._tcp.local.", 10_000
nodes = sorted(os.environ["RUMORMILL_NODES_PEER"].split())
with Zeroconf() as zeroconf:
    for node in nodes:
        info = zeroconf.get_service_info(SERVICE, f"{node}.{SERVICE}", TIMEOUT_MILLIS)
        if info is None or info.port is None:
            sys.exit(f"{node} does not answer a query")
        with socket.create_connection((info.parsed_addresses()[0], info.port)) as connection:
            found = connection.makefile().read().split()
        if found != nodes:
            sys.exit(f"{node} has found only {found}")
