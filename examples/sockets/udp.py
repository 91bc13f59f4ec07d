#!/usr/bin/env python3
"""A broadcast node with asyncio and UDP. With any argument it sends each value only once."""
import asyncio, json, random, socket, sys

PORT = 7000
values, peers = set(), []


class Receiver(asyncio.DatagramProtocol):
    def datagram_received(self, data, sender):
        values.update(json.loads(data))


async def repeat(transport):
    while peers and not sys.argv[1:]:
        await asyncio.sleep(0.3)
        transport.sendto(json.dumps(sorted(values)).encode(), random.choice(peers))


async def main():
    loop, lines = asyncio.get_running_loop(), asyncio.StreamReader()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    transport, _ = await loop.create_datagram_endpoint(Receiver, local_addr=("0.0.0.0", PORT))
    async for line in lines:
        request = json.loads(line)
        me, body = request["dest"], request["body"]
        response = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
        if body["type"] == "init":
            peers.extend((socket.gethostbyname(node), PORT) for node in body["node_ids"] if node != me)
            repeating = asyncio.create_task(repeat(transport))
        elif body["type"] == "broadcast":
            values.add(body["message"])
            for peer in peers:
                transport.sendto(json.dumps([body["message"]]).encode(), peer)
        elif body["type"] == "read":
            response["messages"] = sorted(values)
        print(json.dumps({"src": me, "dest": request["src"], "body": response}), flush=True)


asyncio.run(main())
