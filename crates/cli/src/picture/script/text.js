// Texts of the page, and the elements that contain them.

const DELIVERIES = ["arrived", "was lost by the network", "", "found the receiver down", "found the receiver paused or syncing, which then went down",
  "had an absent receiver", "was not read by the receiver", "was still in flight at the end", "waited too long for bandwidth",
  "exceeded network.longest"];
const OUTCOMES = ["has no answer", "was answered", "failed", "has an unknown outcome"];
const LIFECYCLE = ["starts", "goes down", "crashes and loses its disk", "is paused", "resumes", "misses the answer of a service",
  "begins a sync", "has synced", "loses unsynced writes"];

const byId = (id) => document.getElementById(id);
const paragraph = (...children) => element("p", {}, ...children);
const button = (children, click, attributes = {}) => element("button", { type: "button", click, ...attributes }, children);

function element(tag, attributes = {}, ...children) {
  const created = document.createElement(tag);
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === "function") created.addEventListener(key, value); else created.setAttribute(key, value);
  }
  created.append(...children.flat(Infinity));
  return created;
}

// Marks as code what a sentence of the report has between backticks, as crates/cli/src/picture/page.rs does.
const withCode = (text) => text.split(/`([^`]*)`/).map((part, index) => (index % 2 === 0 ? part : element("code", {}, part)));

const seconds = (at, digits = 3) => `${(at * run.unit / 1e9).toFixed(digits)} s`;
const clockText = () => seconds(view.at, view.until - view.from < 1e9 / run.unit ? 6 : 3);
const nodeName = (node) => run.names?.[node] ?? `n${node}`;
const longestName = () => Math.max(...(run.names ?? [nodeName(run.nodes - 1)]).map((name) => name.length));
const counted = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;
const shortened = (text, max) => (text.length > max ? `${text.slice(0, max - 1)}…` : text);

// Formats a duration as the report does (crates/cli/src/picture/words.rs), which rounds ties to even digits.
function duration(span) {
  const ns = span * run.unit, [unit, name] = [[1e9, "s"], [1e6, "ms"], [1e3, "us"]].find(([unit]) => ns >= unit) ?? [1, "ns"];
  const number = ns / unit, digits = number < 10 ? 2 : number < 100 ? 1 : 0, scale = 10 ** digits, isTie = number * 2 ** (digits + 1) % 2 === 1;
  return `${+(isTie ? 2 * Math.round(number * scale / 2) / scale : number).toFixed(digits)} ${name}`;
}

const messageText = (message) =>
  `${run.kinds[run.messages.kind[message]]} ${nodeName(run.messages.src[message])} → ${nodeName(run.messages.dst[message])}`;
const requestText = (operation) => `c${run.operations.client[operation]} → ${nodeName(run.operations.node[operation])}`;
const responderOf = (operation) => run.operations[run.operations.responder[operation] === NONE ? "node" : "responder"][operation];
const functionText = (operation) => run.functions[run.operations.function[operation]];

function deliveryText(message) {
  const { delivery, sent, at, cutBy } = run.messages;
  if (delivery[message] === CUT) return `was stopped by ${shortened(run.faults[cutBy[message]]?.text ?? "a cut link", 60)}`;
  return DELIVERIES[delivery[message]] + (delivery[message] === ARRIVED ? ` after ${duration(at[message] - sent[message])}` : "");
}

function outcomeText(operation) {
  const { outcome, took } = run.operations;
  return `${OUTCOMES[outcome[operation]]}${took[operation] > 0 ? ` after ${duration(took[operation])}` : ""}`;
}

// Describes what the pointer points at.
function tooltipText({ message, operation }) {
  if (operation !== undefined) return `${requestText(operation)}: ${functionText(operation)}, the request ${outcomeText(operation)}`;
  return message === undefined ? "" : `${messageText(message)}, sent at ${seconds(run.messages.sent[message], 6)}: it ${deliveryText(message)}`;
}

// Returns the body of a request or an answer without quotes and without the name of its type.
function bodyText(body, name) {
  const fields = (body ?? "").replace(/^\{"type": ?"[^"]*"(, ?)?/, "").replace(/\}$/, "").replaceAll('"', "");
  return shortened(fields.startsWith(`${name}: `) ? fields.slice(name.length + 2) : fields, 120);
}

const countNodes = (state, matches) => state.run.present.filter((node) => matches(state.troubles(node))).length;

function summaryText(state, value) {
  const { present, values, shows } = state.run;
  if (value !== null) return `${state.holders[value]} of ${present.length} nodes have value ${shortened(values.label[value], 30)}`;
  if (shows === "requests") return `${counted(state.openRequests().length, "request")} without an answer`;
  const count = countNodes(state, (troubles) => troubles[STALE] || troubles[REMOVED] && !troubles[DOWN]);
  if (shows === "values") return count === 0 ? "all nodes have all old values" : `${count} of ${present.length} nodes lack old values`;
  return count === 0 ? "no live member is removed" : `${counted(count, "live member")} removed by mistake`;
}

// Returns the caption of the cluster.
function nowText() {
  const faults = run.faults.filter((fault) => isActive(fault, view.at)).slice(0, 2).map((fault) => shortened(fault.text, 60));
  const away = countNodes(state, (troubles) => troubles[DOWN] || troubles[PAUSED]);
  const awayText = away > 0 ? `${counted(away, "node")} down or paused` : [];
  const summary = summaryText(state, view.value), isFailure = view.at === run.failure?.at;
  const texts = [isFailure ? failureText(run.failure) : [], isFailure && run.shows === "requests" ? [] : summary, awayText, faults];
  return `${seconds(view.at)}: ${texts.flat().join(" · ")}`;
}

function failureText({ node, operation }) {
  if (operation === null) return node === null ? "✗ the run fails" : `✗ the run fails at ${nodeName(node)}`;
  return `✗ the run fails at the ${functionText(operation)} request of c${run.operations.client[operation]}`;
}

// Says what is wrong with a node at the time of the cursor.
function statusText(node) {
  const troubles = state.troubles(node);
  const status = troubles[DOWN] ? "is down" : troubles[PAUSED] ? "is paused" : troubles[SYNCING] ? "waits for its disk" : "runs";
  // A program that has exited is not down: only faults take nodes down.
  const { failure } = run, hasFailed = failure?.node === node && failure.operation === null && failure.at <= view.at;
  if (hasFailed && status === "runs") return `It failed at ${seconds(failure.at)}.`;
  const lacks = run.shows === "values" ? `, and lacks ${counted(state.missing(node), "old value")}` : "";
  const doubts = run.shows === "members" ? `; ${troubles[REMOVED]} others have removed it, and ${troubles[SUSPECTED]} suspect it` : "";
  return `It ${status} at ${seconds(view.at)}${lacks}${doubts}.`;
}
