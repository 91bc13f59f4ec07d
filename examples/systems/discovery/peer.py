#!/usr/bin/python3
"""A peer that announces itself with multicast DNS, and answers each connection with the names of the peers that it has found."""
import os
import socket

from zeroconf import ServiceBrowser, ServiceInfo, ServiceStateChange, Zeroconf

SERVICE, PORT = "_peer._tcp.local.", 7000
peers: set[str] = set()


def follow(name: str, state_change: ServiceStateChange, **_: object) -> None:
    peer = name.removesuffix(f".{SERVICE}")
    print(state_change.name, peer, flush=True)
    if state_change is ServiceStateChange.Removed:
        peers.discard(peer)
    else:
        peers.add(peer)


me = os.environ["RUMORMILL_NODE"]
zeroconf = Zeroconf()
ServiceBrowser(zeroconf, SERVICE, handlers=[follow])
zeroconf.register_service(
    ServiceInfo(SERVICE, f"{me}.{SERVICE}", PORT, server=f"{me}.local.", parsed_addresses=[os.environ["RUMORMILL_ADDRESS"]]),
    # After a restart, the caches of the others still have this name.
    cooperating_responders=True,
)
listener = socket.create_server(("", PORT))
while True:
    with listener.accept()[0] as connection:
        connection.sendall(" ".join(sorted(peers)).encode())
