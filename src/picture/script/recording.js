// Decodes the data of the page into the events of a run. docs/page-data.md describes the data.
//
// Times are whole numbers of run.unit nanoseconds. Nodes, messages, values and operations are referred to by their indices.

// What happened to a message, to a value at a node, to a request, and to a node.
const [ARRIVED, LOST, CUT, REFUSED] = [0, 1, 2, 8];
const [NEW, REPAIR, KNOWN, MISSING] = [0, 1, 2, 3];
const [OPEN, OK, FAIL] = [0, 1, 2];
const [STARTS, CRASHES, WIPED, PAUSES, RESUMES] = [0, 1, 2, 3, 4];

async function inflate(base64) {
  const text = atob(base64), bytes = new Uint8Array(text.length);
  for (let index = 0; index < text.length; index++) bytes[index] = text.charCodeAt(index);
  const stream = new Response(bytes).body.pipeThrough(new DecompressionStream("deflate-raw"));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

// A column has the lowest bytes of all its numbers first, then the next ones. A width of 0 means lines of text.
function unpack(bytes, listed) {
  const columns = {};
  let start = 0;
  for (const [name, count, width] of listed) {
    if (width === 0) {
      columns[name] = new TextDecoder().decode(bytes.subarray(start, start + count)).split("\n").slice(0, -1);
      start += count;
      continue;
    }
    const numbers = width <= 4 ? new Uint32Array(count) : new Float64Array(count);
    for (let plane = 0, weight = 1; plane < width; plane++, weight *= 256, start += count) {
      for (let index = 0; index < count; index++) numbers[index] += bytes[start + index] * weight;
    }
    columns[name] = numbers;
  }
  return columns;
}

function sums(steps) {
  const sums = new Float64Array(steps.length);
  for (let index = 0, sum = 0; index < steps.length; index++) sums[index] = sum += steps[index];
  return sums;
}

// Binary search: returns the index of the first number that is not less than `least`.
function lowest(numbers, least) {
  let low = 0, high = numbers.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (numbers[middle] < least) low = middle + 1; else high = middle;
  }
  return low;
}

// Groups the indices of a list by the owner at each of them. Returns a function from an owner to its indices, in order.
function groupBy(owners, count) {
  const ends = new Uint32Array(count + 1);
  for (let index = 0; index < owners.length; index++) if (owners[index] >= 0) ends[owners[index] + 1]++;
  for (let owner = 0; owner < count; owner++) ends[owner + 1] += ends[owner];
  const next = ends.slice(), indices = new Uint32Array(ends[count]);
  for (let index = 0; index < owners.length; index++) if (owners[index] >= 0) indices[next[owners[index]]++] = index;
  return (owner) => indices.subarray(ends[owner], ends[owner + 1]);
}

// Computes something at its first use.
function lazy(make) {
  let made;
  return (...args) => (made ??= make())(...args);
}

async function readRun(json, columns, bodies) {
  const data = JSON.parse(json), run = { ...data }, c = unpack(await inflate(columns), data.columns);
  const absent = new Set(run.absent), optional = (times) => Float64Array.from(times, (time) => (time === 0 ? Infinity : time - 1));
  run.present = Array.from({ length: run.nodes }, (_, node) => node).filter((node) => !absent.has(node));
  run.labels = c.values;
  run.lives = { at: sums(c.l_at), node: c.l_node, kind: c.l_what };
  run.timers = { at: sums(c.t_at), node: c.t_node };
  run.events = { at: sums(c.e_at), node: c.e_node, text: (index) => data.events[c.e_text[index]] };
  run.periods = { at: sums(c.p_at), node: c.p_node, kind: c.p_what, count: c.p_count };
  run.periods.until = run.periods.at.map((at, index) => at + c.p_for[index]);
  run.links = Array.from(c.k_from, (node, index) => [node, c.k_to[index]]);
  run.values = { asked: optional(c.v_asked), acked: optional(c.v_acked), toAll: optional(c.v_all), forgiven: optional(c.v_spared) };
  run.operations = {
    count: c.o_at.length, at: sums(c.o_at), took: c.o_took, node: c.o_node, client: c.o_client, lacks: c.o_lacks,
    outcome: c.o_what.map((it) => it % 4), name: (index) => run.functions[c.o_what[index] >> 2], value: (index) => c.o_value[index] - 1,
  };
  run.messages = {
    count: c.m_at.length, at: sums(c.m_at), src: c.m_src, dst: c.m_dst, fate: c.m_what.map((it) => it & 15), kind: c.m_what.map((it) => it >> 4),
  };
  run.messages.sent = sendTimes(run, c);
  const { messages } = run, cutBy = new Map();
  messages.longest = 0;
  for (let index = 0, cut = 0; index < messages.count; index++) {
    messages.longest = Math.max(messages.longest, messages.at[index] - messages.sent[index]);
    if (messages.fate[index] === CUT) cutBy.set(index, run.faults[c.m_cut[cut++]]);
  }
  const sample = messages.at.slice(0, 4000).map((at, index) => at - messages.sent[index]).filter((it) => it > 0).sort();
  messages.usual = sample[sample.length >> 1] ?? run.end / 1000;
  messages.cutBy = (index) => cutBy.get(index);
  run.firstBody = data.bodies.first;
  run.news = readNews(c, messages);
  run.missed = { message: sums(c.d_step), value: c.d_value };
  addIndices(run);
  run.changes = changesOf(run);
  run.spreads = spreadsOf(run);
  let read = null;
  run.bodies = () => (read ??= inflate(bodies).then((bytes) => unpack(bytes, data.bodies.columns)));
  return run;
}

function addIndices(run) {
  const { messages, news, missed, labels, nodes } = run;
  run.newsOf = lazy(() => groupBy(news.value, labels.length));
  run.newsOfMessage = lazy(() => groupBy(news.message, messages.count));
  run.missedOf = lazy(() => groupBy(missed.value, labels.length));
  run.sentBy = lazy(() => groupBy(messages.src, nodes));
  run.receivedBy = lazy(() => groupBy(messages.dst, nodes));
  run.periodsOf = lazy(() => groupBy(run.periods.node, nodes));
  // For each message: 0 if it brought no new value, 1 if it did, 2 if it was a repair.
  run.brought = new Uint8Array(messages.count);
  for (let index = 0; index < news.count; index++) {
    if (news.how[index] <= REPAIR && news.message[index] >= 0) run.brought[news.message[index]] = 1 + news.how[index];
  }
}

// The time at which a message was sent is stored as the number of inputs to count back at its sender (src/picture/send_times.rs).
function sendTimes({ nodes, messages, lives, timers, operations }, c) {
  const inputs = Array.from({ length: nodes }, () => [0]), sent = new Float64Array(messages.count);
  const note = (node, at) => { const own = inputs[node]; if (own[own.length - 1] !== at) own.push(at); };
  let life = 0, timer = 0, request = 0, stored = 0;
  for (let index = 0; index < messages.count; index++) {
    const at = messages.at[index], back = c.m_back[index];
    for (;;) {
      while (life < lives.at.length && lives.kind[life] !== STARTS) life++;
      if (life < lives.at.length && lives.at[life] <= at) note(lives.node[life], lives.at[life++]);
      else if (timer < timers.at.length && timers.at[timer] <= at) note(timers.node[timer], timers.at[timer++]);
      else if (request < operations.count && operations.at[request] <= at) note(operations.node[request], operations.at[request++]);
      else break;
    }
    const own = inputs[messages.src[index]];
    sent[index] = back === 0 ? at - c.m_ago[stored++] : own[own.length - back];
    if (messages.fate[index] === ARRIVED) note(messages.dst[index], at);
  }
  return sent;
}

// News: a value that reached a node, or that a node turned out to lack. `message` is the index of the message that brought it, or -1.
function readNews(c, messages) {
  const count = c.n_what.length, ownAt = sums(c.own_at);
  const news = {
    count, how: new Uint8Array(count), value: new Int32Array(count), message: new Int32Array(count), node: new Uint32Array(count),
    at: new Float64Array(count),
  };
  for (let index = 0, message = 0, own = 0, newest = -1; index < count; index++) {
    const back = c.n_value[index], hasMessage = c.n_what[index] < 4;
    news.how[index] = c.n_what[index] % 4;
    // The value is stored as its distance from the newest value, in zigzag encoding.
    news.value[index] = newest - (back % 2 === 0 ? back / 2 : -(back + 1) / 2);
    newest = Math.max(newest, news.value[index]);
    if (hasMessage) message += c.n_step[index - own];
    news.message[index] = hasMessage ? message : -1;
    news.node[index] = hasMessage ? messages.dst[message] : c.own_node[own];
    news.at[index] = hasMessage ? messages.at[message] : ownAt[own++];
  }
  return news;
}
