#!/usr/bin/env node
// Broadcast with retries: each value goes to all neighbours, again and again until they have it.
'use strict';
const { run } = require('./gossip_node');

run(node => {
  const values = new Set();
  let near = node.ids.filter(id => id !== node.id);

  // Asks again until the peer has answered.
  async function tell(peer, value) {
    while (!await node.rpc(peer, { type: 'tell', value }, 500));
  }
  function learn(value, sender) {
    if (values.has(value)) return;
    values.add(value);
    near.filter(peer => peer !== sender).forEach(peer => tell(peer, value));
  }

  node.on('topology', msg => {
    near = msg.body.topology[node.id];
    node.reply(msg, { type: 'topology_ok' });
  });
  node.on('broadcast', msg => {
    learn(msg.body.message, msg.src);
    node.reply(msg, { type: 'broadcast_ok' });
  });
  node.on('tell', msg => {
    learn(msg.body.value, msg.src);
    node.reply(msg, { type: 'tell_ok' });
  });
  node.on('read', msg => node.reply(msg, { type: 'read_ok', messages: [...values] }));
});
