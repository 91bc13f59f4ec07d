#!/usr/bin/env node
// A counter whose sum lies in Maelstrom's seq-kv: who is refused by `cas` reads again, and tries once more.
'use strict';
const { run } = require('./gossip_node');

run(node => {
  let left = 0, writes = false;

  async function put() {
    if (writes) return;
    writes = true;
    while (left) {
      const answer = await node.rpc('seq-kv', { type: 'read', key: 'sum' });
      if (!answer) continue;
      const from = answer.value ?? 0, delta = left;
      const cas = { type: 'cas', key: 'sum', from, to: from + delta, create_if_not_exists: true };
      const done = await node.rpc('seq-kv', cas);
      if (done && done.type === 'cas_ok') left -= delta;
    }
    writes = false;
  }

  node.on('add', msg => {
    left += msg.body.delta;
    put();
    node.reply(msg, { type: 'add_ok' });
  });
  node.on('read', async msg => {
    // seq-kv may lag behind. Who has written to it sees all that was written before.
    await node.rpc('seq-kv', { type: 'write', key: node.id, value: node.now() });
    const answer = await node.rpc('seq-kv', { type: 'read', key: 'sum' });
    node.reply(msg, { type: 'read_ok', value: (answer && answer.value) ?? 0 });
  });
});
