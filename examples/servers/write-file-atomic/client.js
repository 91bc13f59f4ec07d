#!/usr/bin/env node
// A set in one JSON file, for g-set. Other settings make the file longer than a block of the disk.
const assert = require("node:assert");
const fs = require("node:fs");
const readline = require("node:readline");
// @ts-expect-error: write-file-atomic is not installed for the type checker.
const writeFileAtomic = require("write-file-atomic");

const FILE = `${process.env.RUMORMILL_DATA}/set.json`;

// The library ignores how many bytes were written. This adds the check that it lacks.
if (process.env.SHORT_WRITES === "fail") {
  const { writeSync } = fs;
  const writeOrFail = (/** @type {number} */ file, /** @type {string} */ text) => assert.equal(writeSync(file, text), text.length);
  Object.assign(fs, { writeSync: writeOrFail });
}

/** @param {{type: string, element: number}} request */
function handle({ type, element }) {
  const state = fs.existsSync(FILE) ? JSON.parse(fs.readFileSync(FILE, "utf8")) : { settings: "x".repeat(10000), elements: [] };
  if (type === "read") {
    return { value: state.elements };
  }
  state.elements.push(element);
  writeFileAtomic.sync(FILE, JSON.stringify(state));
  return {};
}

readline.createInterface({ input: process.stdin }).on("line", (line) => {
  try {
    console.log(JSON.stringify(handle(JSON.parse(line))));
  } catch (error) {
    console.log(JSON.stringify({ type: "error", code: 13, text: String(error) }));
  }
});
