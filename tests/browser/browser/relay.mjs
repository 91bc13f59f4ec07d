// Relays messages between the WebSocket that its argument names and stdio, where each ends with a zero byte.
import { once } from "node:events";

const socket = new WebSocket(process.argv[2]);
socket.addEventListener("message", ({ data }) => process.stdout.write(`${data}\0`));
socket.addEventListener("close", () => process.exit());
await once(socket, "open");

let incomplete = "";
for await (const chunk of process.stdin.setEncoding("utf8")) {
  const messages = (incomplete + chunk).split("\0");
  incomplete = messages.pop();
  for (const message of messages) socket.send(message);
}

// The end of stdin ends the browser, also if the test has been killed.
socket.send(JSON.stringify({ id: 0, method: "browser.close", params: {} }));
setTimeout(() => process.exit(1), 10_000);
