#!/usr/bin/env node
// Sends a metric each second, and replaces the client after an error.
// @ts-expect-error: hot-shots is not installed for the type checker.
const StatsD = require("hot-shots");

function connect() {
  return new StatsD({ host: "agent", cacheDns: true, errorHandler: reconnect });
}

/** @param {Error} error */
function reconnect(error) {
  console.log(error.message);
  metrics = connect();
}

let metrics = connect();
setInterval(() => metrics.increment("ticks"), 1000);
