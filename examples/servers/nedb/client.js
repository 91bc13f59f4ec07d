#!/usr/bin/env node
// NeDB for g-set. Reads leave out negative elements, which are the old records of the check.
const readline = require("node:readline");
const { promisify } = require("node:util");
// @ts-expect-error: NeDB is not installed for the type checker.
const Datastore = require("nedb");

async function main() {
  const store = new Datastore({ filename: `${process.env.RUMORMILL_DATA}/set.db` });
  const [load, insert, find] = [store.loadDatabase, store.insert, store.find].map((method) => promisify(method).bind(store));
  await load();
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const { type, element } = JSON.parse(line);
    if (type === "add") {
      await insert({ element });
      console.log("{}");
    } else {
      /** @type {{element: number}[]} */
      const records = await find({ element: { $gte: 0 } });
      console.log(JSON.stringify({ value: records.map((record) => record.element) }));
    }
  }
}

main();
