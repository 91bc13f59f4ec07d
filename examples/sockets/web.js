#!/usr/bin/env node
// A broadcast node with HTTP. With any argument it gives a request up after its first timeout.
const http = require("node:http");
const values = new Set();
let peers = [];

http.createServer((request, response) => {
  let text = "";
  request.on("data", (chunk) => (text += chunk)).on("end", () => {
    for (const value of JSON.parse(text)) values.add(value);
    response.end();
  });
}).listen(8000);

function post(host, value) {
  const options = { host, port: 8000, method: "POST", agent: false, signal: AbortSignal.timeout(1000) };
  const retry = () => process.argv[2] || setTimeout(post, 100, host, value);
  http.request(options, (response) => response.resume()).on("error", retry).end(JSON.stringify([value]));
}

require("node:readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const { src, dest, body } = JSON.parse(line);
  const response = { type: `${body.type}_ok`, in_reply_to: body.msg_id };
  if (body.type === "init") peers = body.node_ids.filter((node) => node !== dest);
  if (body.type === "read") response.messages = [...values];
  if (body.type === "broadcast") {
    values.add(body.message);
    for (const peer of peers) post(peer, body.message);
  }
  console.log(JSON.stringify({ src: dest, dest: src, body: response }));
});
