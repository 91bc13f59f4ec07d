#!/usr/bin/env node
// Sends the same event to each subscriber five times a second.
const http = require("node:http");

const server = http.createServer((_, response) => {
  response.writeHead(200, { "Content-Type": "text/event-stream" });
  const timer = setInterval(() => response.write(`data: ${process.env.TEXT}\n\n`), 200);
  response.on("close", () => clearInterval(timer));
});
server.listen(8000);
