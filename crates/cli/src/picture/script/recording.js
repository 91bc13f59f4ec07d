// Decodes the data of the page into the tables of a run. crates/cli/src/picture/page-data.md describes them.
//
// Times are whole numbers of run.unit nanoseconds. Nodes, messages, values and operations are referred to by their indices.

// What happened to a message, to a value at a node, to a request, and to a node.
const [ARRIVED, LOST, CUT, UNSENT] = [0, 1, 2, 8];
const [NEW, REPAIR, KNOWN, MISSING] = [0, 1, 2, 3];
const [OPEN, OK, FAIL] = [0, 1, 2];
const WIPED = 2;
// An empty cell of a column: no index, or a time that never comes.
const NONE = Infinity;

const DECODERS = {
  optional: (numbers) => numbers.map((number) => (number === 0 ? NONE : number - 1)),
  delta: (steps, sum = 0) => steps.map((step) => (step === NONE ? NONE : sum += step)),
};

// `textOf` returns a part of the data by its name.
async function readRun(textOf) {
  const data = JSON.parse(textOf("run")), run = { ...data, ...await readTables(textOf("columns"), data.columns) };
  run.readBodies = memoized(() => readTables(textOf("bodies"), data.bodyColumns));
  run.present = Array.from(run.orders.name);
  run.messages.sent = sendTimes(run);
  run.absences = listAbsences(run);
  completeUpdates(run);
  return Object.assign(run, indexesOf(run), replayUpdates(run));
}

async function readTables(base64, columns) {
  const text = atob(base64), deflated = new Uint8Array(text.length).map((_, index) => text.charCodeAt(index));
  const stream = new Response(deflated).body.pipeThrough(new DecompressionStream("deflate-raw"));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer()), tables = {};
  for (const [table, name, start, end, width, encodings] of columns) {
    (tables[table] ??= {})[name] = readColumn(bytes.subarray(start, end), width, encodings);
  }
  return tables;
}

// A column has the lowest bytes of all its numbers first, then the next ones. A width of 0 means lines of text.
function readColumn(bytes, width, encodings) {
  if (width === 0) return new TextDecoder().decode(bytes).split("\n").slice(0, -1);
  const count = bytes.length / width, numbers = width > 4 || encodings.length > 0 ? new Float64Array(count) : new Uint32Array(count);
  for (let start = 0, weight = 1; start < bytes.length; start += count, weight *= 256) {
    for (let index = 0; index < count; index++) numbers[index] += bytes[start + index] * weight;
  }
  return encodings.reduce((numbers, encoding) => DECODERS[encoding](numbers), numbers);
}

// The time at which a message was sent is stored as the number of inputs to count back at its sender (crates/cli/src/picture/send_times.rs).
function sendTimes({ nodes, messages: { at, src, dst, delivery, inputsBack }, inputs, unmatched }) {
  const handled = Array.from({ length: nodes }, () => [0]);
  const record = (node, time) => { if (handled[node].at(-1) !== time) handled[node].push(time); };
  let nextInput = 0, nextUnmatched = 0;
  return at.map((time, message) => {
    for (; inputs.at[nextInput] <= time; nextInput++) record(inputs.node[nextInput], inputs.at[nextInput]);
    const sent = inputsBack[message] > 0 ? handled[src[message]].at(-inputsBack[message]) : time - unmatched.latency[nextUnmatched++];
    if (delivery[message] === ARRIVED) record(dst[message], time);
    return sent;
  });
}

// An update is a value that reached a node, or that a node turned out to lack. One with a message has the time and the receiver of that message.
function completeUpdates({ updates, localUpdates, messages }) {
  const column = (ofMessages, local, next = 0) => updates.message.map((message) => (message === NONE ? local[next++] : ofMessages[message]));
  updates.at = column(messages.at, localUpdates.at);
  updates.node = column(messages.dst, localUpdates.node);
  updates.value = updates.age.map((age, update) => updates.newest[update] - age);
  // NEW or REPAIR if a message brought a value that its receiver lacked, and otherwise KNOWN.
  messages.brought = new Uint8Array(messages.at.length).fill(KNOWN);
  updates.kind.forEach((kind, update) => {
    if (kind <= REPAIR && updates.message[update] !== NONE) messages.brought[updates.message[update]] = kind;
  });
}

function indexesOf({ updates, missed, periods, logs }) {
  const updatesOf = indexBy(updates.value), missedOf = indexBy(missed.value);
  return {
    updatesOf,
    // The updates that brought a value to a node, and the dropped messages that should have.
    arrivalsOf: (value) => updatesOf(value).filter((update) => updates.kind[update] <= REPAIR),
    attemptsOf: (value) => missedOf(value).map((row) => missed.message[row]),
    periodsOf: indexBy(periods.node),
    linesOf: indexBy(logs.node),
  };
}
