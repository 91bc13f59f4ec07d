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
  if (shows === "members") return membersText(state);
  const count = countNodes(state, (troubles) => troubles[STALE]);
  return count === 0 ? "all nodes have all old values" : `${count} of ${present.length} nodes lack old values`;
}

// Says which live members others have removed. That is no mistake if the member was down when they did.
function membersText(state) {
  const removed = state.liveNodes().map((node) => state.troubles(node)).filter((troubles) => troubles[REMOVED]);
  const mistakes = removed.filter((troubles) => troubles[REMOVED_BY_MISTAKE]).length;
  if (mistakes > 0) return `${counted(mistakes, "live member")} removed by mistake`;
  return removed.length > 0 ? `not all know yet of the return of ${counted(removed.length, "member")}` : "no live member is removed";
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
  const suspicions = `${troubles[SUSPECTED] > 0 && !state.hasAllMessages() ? "up to " : ""}${troubles[SUSPECTED]} suspect it`;
  const doubts = run.shows === "members" ? `; ${troubles[REMOVED]} others have removed it, and ${suspicions}` : "";
  return `It ${status} at ${seconds(view.at)}${lacks}${doubts}.`;
}

// Returns the absences that begin during the run, each with its `detection` and the time that this `took`, or null.
// A run whose nodes do not report their member lists has none.
const crashesOf = memoized((run) => run.absences.filter(({ from }) => from > 0 && run.listings.at.length > 0).map((absence) => {
  const detection = findDetection(run, absence, run.present);
  return { ...absence, detection, took: detection.at === null ? null : detection.at - absence.from };
}));

function crashText({ node, from, until, took, detection: { liveCount, unawareCount } }) {
  const name = nodeName(node), unaware = `${unawareCount} of ${counted(liveCount, "live node")} still listed it`;
  if (took !== null) return `All live nodes (${liveCount}) knew after ${duration(took)} that ${name} was gone.`;
  if (until === NONE) return `${name} was gone forever, but in the end ${unaware}.`;
  return `${name} was back after ${duration(until - from)}, when ${unaware}.`;
}

// Says how long it took until all nodes knew of the crashes.
function detectionText(crashes) {
  if (crashes.length <= 2) return crashes.map(crashText).join(" ");
  const known = crashes.filter(({ took }) => took !== null);
  if (known.length === 0) return `The run had ${crashes.length} outages of a node. None became known to all live nodes.`;

  const slowest = duration(Math.max(...known.map(({ took }) => took)));
  const cases = known.length === crashes.length ? "each" : `${known.length} of them`;
  return `The run had ${crashes.length} outages of a node. All live nodes knew of ${cases} within ${slowest}.`;
}

// Returns how long some nodes took to learn of a crash: Infinity if they never did, and null if the node was back
// before or none of them was live.
function measureDetection(crash, nodes) {
  const { at, liveCount } = findDetection(run, crash, nodes);
  if (at !== null) return at - crash.from;
  return crash.until === NONE && liveCount > 0 ? NONE : null;
}

const regionsOf = (run) => listAreas(run).filter(({ name }) => name !== "");
const durationOrNever = (span) => (span === NONE ? "never" : duration(span));

// Returns the title of the time by which regions are compared, and a function that measures it for some nodes.
function chooseRegionMeasure() {
  if (run.shows === "requests") return { title: "Median time until an answer", measure: (nodes) => measureAnswers(run, nodes) };
  if (run.shows === "values") {
    const remaining = new Set(new State(run).seek(run.end).liveNodes());
    const measure = (nodes) => measureSpread(run, nodes.filter((node) => remaining.has(node)));
    return { title: "Median time from the request until the whole region has a value", measure };
  }

  const measure = (nodes) => {
    const times = crashesOf(run).map((crash) => measureDetection(crash, nodes)).filter((time) => time !== null);
    return times.length > 0 ? Math.max(...times) : null;
  };
  return { title: `${crashesOf(run).length > 1 ? "Longest time" : "Time"} until the whole region knew`, measure };
}

// Names the slowest region, and gives the time of each.
function regionsText() {
  if (regionsOf(run).length === 0) return "";

  const { title, measure } = chooseRegionMeasure();
  const regions = regionsOf(run).map(({ name, nodes }) => ({ name, time: measure(nodes) })).filter(({ time }) => time !== null);
  if (regions.length < 2) return "";

  const [first, second] = regions.sort((one, other) => other.time - one.time || 0);
  const slowest = first.time > second.time ? `The slowest region is ${first.name}. ` : "";
  return `${slowest}${title}: ${listItems(regions, 8, ({ name, time }) => `${name} ${durationOrNever(time)}`).flat(Infinity).join("")}.`;
}
