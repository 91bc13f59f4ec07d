#!/usr/bin/env node
// Unique ids: the node's name, a number that is drawn when it starts, and a count.
'use strict';
const { run } = require('./gossip_node');

run(node => {
  // A node that was killed starts to count again, so its ids need something new.
  const life = Math.floor(node.random() * 2 ** 32);
  let count = 0;
  node.on('generate', msg => node.reply(msg, { type: 'generate_ok', id: `${node.id}-${life}-${++count}` }));
});
