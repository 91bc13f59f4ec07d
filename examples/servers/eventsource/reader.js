#!/usr/bin/env node
// Subscribes to the feed, and logs whether each event has the text that was sent.
// @ts-expect-error: eventsource is not installed for the type checker.
const EventSource = require("eventsource");

const feed = new EventSource("http://feed:8000/");
feed.onmessage = (/** @type {{data: string}} */ { data }) => console.log(data === process.env.TEXT ? "intact" : `garbled: ${data}`);
