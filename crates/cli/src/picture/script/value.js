// The details of a value: how far it came, which nodes lack it and why, and the tree of messages by which it
// spread. Also the reverse: which values a node lacks, and why.

// Maximum number of reasons in a list, and of dropped messages in a reason before the others are folded.
const MAX_REASONS = 8;
const MAX_MISSED = 3;

function aboutValue(value) {
  const { updates, operations, values } = run, request = operations.value.indexOf(value);
  // Maps each node to the update with which it first got the value.
  const first = new Map();
  for (const update of run.arrivalsOf(value)) if (!first.has(updates.node[update])) first.set(updates.node[update], update);
  const repairs = [...first.values()].filter((update) => updates.kind[update] === REPAIR).length;
  return [
    heading(`Value ${values.label[value]}`),
    request < 0 ? [] : paragraph(requestLink(request), ` at ${seconds(operations.at[request])}; the request ${outcomeText(request)}.`),
    paragraph(`In the end, ${first.size} of ${run.present.length} nodes received it${repairs > 0 ? `, ${repairs} of them by a repair` : ""}.`,
      timeToAllText(value, [...first.values()].at(-1))),
    values.forgivenAt[value] === NONE ? [] : paragraph("The only node that had it lost its disk, so no protocol could keep it."),
    run.spreads[value].count.at(-1) === run.present.length ? [] : lackingNodes(value),
    thumbnails(momentsOf(value)),
    first.size > 1 ? [element("h3", {}, "How it spread"), treeOf(value, first)] : [],
  ];
}

// Gives the time to all nodes as the report counts it. If the last arrival was later than that, it says why.
function timeToAllText(value, lastArrival) {
  const { toAll, ackedAt } = run.values;
  if (toAll[value] === NONE) return "";

  const text = ` Time to all nodes: ${duration(toAll[value])}.`;
  const elapsed = run.updates.at[lastArrival] - ackedAt[value];
  // Each of the times is rounded to the unit of the page.
  if (elapsed <= toAll[value] + 1) return text;
  return `${text} That leaves out the time that nodes were down or paused: the last node got it ${duration(elapsed)} after the acknowledgement.`;
}

// Returns the moments of a value in the order of time: its start, the fault that held it up, how it spread, and its end.
// crates/cli/src/picture/moments.rs has the same rule for the worst of them.
function momentsOf(value) {
  if (!run.spreads[value]?.at.length) return [];
  const { at, count, isLost } = run.spreads[value], all = run.present.length, end = isLost ? run.end : at.at(-1), moments = [];
  const add = (time, text, isWorst = false) => moments.push({ at: time, text, isWorst });
  const holders = (time) => `${count[lowerBound(at, time + 1) - 1] ?? 0} of ${all}`;
  const reaches = (share) => at[count.findIndex((nodes) => nodes >= all * share)];
  add(at[0], `${nodeName(run.updates.node[run.updatesOf(value)[0]])} has it first`);
  const faults = run.faults.filter(({ until }) => until > at[0] && until <= end && until < run.end);
  const fault = faults.sort((one, other) => one.until - other.until).at(-1);
  if (fault) add(fault.until - 1, `${holders(fault.until - 1)} have it at the end of ${shortened(fault.text, 30)}`, true);
  if (isLost) {
    const lastAttempt = run.attemptsOf(value).reduce((time, message) => Math.max(time, run.messages.sent[message]), at.at(-1));
    if (!fault) add(lastAttempt, `${holders(lastAttempt)} have it after the last attempt`, true);
    add(end, `${all - count.at(-1)} of ${all} lack it at the end`);
  } else {
    if (!fault && all > 3) add(reaches(0.5), "Half of the nodes have it", true);
    if (all >= 10) add(reaches(0.9), "Nine of ten have it");
    add(end, count.at(-1) === all ? "All have it" : `${holders(end)} have it`);
  }
  const sorted = moments.filter((moment) => moment.at >= 0).sort((one, other) => one.at - other.at);
  return sorted.filter((moment, index) => moment.at !== sorted[index + 1]?.at);
}

const historyOf = memoized((run) => {
  const { at, length, kind } = run.periods;
  const toOutage = (row) => ({ from: at[row], until: at[row] + length[row], kind: kind[row] === DOWN ? "down" : "paused" });
  const outagesOf = (node) => run.periodsOf(node).filter((row) => kind[row] === DOWN || kind[row] === PAUSED).map(toOutage);
  return { faults: run.faults, end: run.end, changes: run.changes, changesOf: indexBy(run.changes.value), outagesOf };
});

// Returns the updates of a value and the dropped messages with it, each by their nodes.
const trafficOf = memoized((run, value) => ({
  updatesAt: Map.groupBy(run.updatesOf(value), (update) => run.updates.node[update]),
  attemptsTo: Map.groupBy(run.attemptsOf(value), (message) => run.messages.dst[message]),
}));

// Returns why a node lacks a value at a time: the update with which it had the value (`past`), the faults in
// its way (`barriers`), the dropped messages with the value (`missed`), and one that is on its way
// (`inFlight`).
function explainLack(obstacles, node, value, time) {
  const { updates, messages } = run;
  const { updatesAt, attemptsTo } = trafficOf(run, value);
  const own = updatesAt.get(node) ?? [];
  const next = own.find((update) => updates.at[update] > time && messages.sent[updates.message[update]] <= time);
  return {
    node,
    value,
    past: own.findLast((update) => updates.at[update] <= time && updates.kind[update] !== KNOWN) ?? null,
    isGone: obstacles.listHolders(value, time).size === 0,
    barriers: obstacles.find(node, value, time),
    missed: (attemptsTo.get(node) ?? []).filter((message) => messages.sent[message] <= time),
    inFlight: next === undefined ? null : updates.message[next],
  };
}

// Returns whether nothing explains a lack: no node has sent the value to this one, or it has ignored that.
const isUntried = ({ past, isGone, barriers, missed, inFlight }) =>
  past === null && !isGone && barriers.length === 0 && missed.length === 0 && inFlight === null;

// Says why a node lacks a value that it has had or received. `them` stands for the value or the values.
function lossText(update, them) {
  const { kind, message, at } = run.updates;
  if (kind[update] !== MISSING) return `It had ${them}, but lost its disk.`;
  if (message[update] === NONE) return `It had ${them}, but a read at ${seconds(at[update])} lacks ${them}.`;
  return `It received ${them} with ${messageText(message[update])} at ${seconds(at[update])}, but no read returned ${them}.`;
}

function obstacleText({ kind, from, until, cuts, hasAbsentHolders, isOver }, them) {
  if (kind) return isOver ? `It was ${kind} from ${seconds(from)} to ${seconds(until)}.` : `It has been ${kind} since ${seconds(from)}.`;
  if (cuts.length === 0 && isOver) return `Until ${seconds(until)}, all nodes that had ${them} were down or paused.`;
  if (cuts.length === 0) return `All nodes that have ${them} are down or paused.`;

  const names = cuts.map((cut) => `“${shortened(cut.text, 60)}”`).join(" and ");
  const [noun, verb] = cuts.length === 1 ? ["fault", "has"] : ["faults", "have"];
  const holders = hasAbsentHolders ? "all running nodes" : "all nodes";
  if (isOver) return `Until ${seconds(until)}, the ${noun} ${names} cut its links to ${holders} that had ${them}.`;
  return `Since ${seconds(from)}, the ${noun} ${names} ${verb} cut its links to ${holders} that have ${them}.`;
}

// Returns the sentences about a lack. They are empty if its messages are the whole reason.
function reasonText(lack, them) {
  if (isUntried(lack)) return `No message with ${them} has been sent to it, unless it has ignored one.`;
  const loss = lack.past === null ? "" : lossText(lack.past, them);
  const barrier = lack.isGone ? `No node has ${them}.` : lack.barriers.map((obstacle) => obstacleText(obstacle, them)).join(" ");
  return `${loss} ${barrier}`.trim();
}

// Returns the item that explains one or more lacks of a node, which have the same reason.
function reasonItem(subject, lacks) {
  const reason = reasonText(lacks[0], lacks.length === 1 ? "the value" : "them");
  const missed = [...new Set(lacks.flatMap((lack) => lack.missed))].sort((one, other) => run.messages.sent[one] - run.messages.sent[other]);
  const inFlight = [...new Set(lacks.map((lack) => lack.inFlight))].filter((message) => message !== null);
  const line = (message, text) => element("div", {}, `${seconds(run.messages.sent[message])}: `, messageLink(message), ` ${text}`);
  const missedLine = (message) => line(message, deliveryText(message));
  const flightLine = (message) => line(message, "is still in flight");
  const folded = missed.slice(MAX_MISSED);
  const fold = () => element("details", {}, element("summary", {}, counted(folded.length, "more dropped message")), folded.map(missedLine));
  const lines = [missed.slice(0, MAX_MISSED).map(missedLine), folded.length > 0 ? fold() : [], inFlight.slice(0, MAX_MISSED).map(flightLine)];
  return element("li", {}, subject, `: ${reason}`, lines);
}

// Lists the values that the selected node lacks at the cursor, grouped by their reasons. The selected value
// comes first. The arguments are the key of the cache, so that a fold stays open while the view stays.
const showLacks = memoized((panel, time) => {
  if (!panel) return;
  const { node } = view;
  const exists = (value) => Math.min(run.spreads[value].at[0] ?? NONE, run.values.ackedAt[value]) <= time;
  const values = [...run.spreads.keys()].filter((value) => exists(value) && !state.knows(node, value));
  if (values.length === 0) return panel.replaceChildren();

  values.sort((one, other) => (other === view.value) - (one === view.value));
  const obstacles = new Obstacles(historyOf(run));
  const lacks = values.map((value) => explainLack(obstacles, node, value, time));
  // Without a fault, the messages are the reason, so values share an item only if they share those.
  const keyOf = (lack) => reasonText(lack, "them") || `${lack.missed} ${lack.inFlight}`;
  const groups = [...Map.groupBy(lacks, keyOf).values()];
  const item = (group) => reasonItem(listItems(group, 20, (lack) => valueLink(lack.value)), group);
  const others = groups.slice(MAX_REASONS).flat();
  const oldCount = state.missing(node);
  panel.replaceChildren(...[
    element("h3", {}, `Why it lacks ${counted(values.length, "value")}${oldCount === values.length ? "" : `, ${oldCount || "none"} of them old`}`),
    element("ul", { class: "trouble" }, groups.slice(0, MAX_REASONS).map(item)),
    listLine("For the reason of another value, select it:", others, 40, (lack) => valueLink(lack.value)),
  ].flat());
});

// Lists the nodes that lack a value at the end of the run, with their reasons.
function lackingNodes(value) {
  const obstacles = new Obstacles(historyOf(run));
  const holders = obstacles.listHolders(value, run.end);
  const lacks = run.present.filter((node) => !holders.has(node)).map((node) => explainLack(obstacles, node, value, run.end));
  const explained = lacks.filter((lack) => !isUntried(lack)).sort((one, other) => other.missed.length - one.missed.length);
  const toLink = (lack) => nodeLink(lack.node);
  return [
    element("p", { class: "bad" }, `${counted(lacks.length, "node")} ${lacks.length === 1 ? "lacks" : "lack"} the value at the end:`),
    element("ul", { class: "trouble" }, explained.slice(0, MAX_REASONS).map((lack) => reasonItem(toLink(lack), [lack]))),
    listLine("For the reason of another node, select it:", explained.slice(MAX_REASONS), 20, toLink),
    listLine("These were sent no message with the value, or have ignored it:", lacks.filter(isUntried), 20, toLink),
  ];
}

// Returns the tree of nodes that a value took. Deep branches of a large tree are built when they are opened.
function treeOf(value, first) {
  const { updates, messages } = run, start = Math.min(run.values.askedAt[value], run.spreads[value].at[0]), nodes = [...first.keys()];
  const senderOf = (node) => messages.src[updates.message[first.get(node)]], receivers = Map.groupBy(nodes, senderOf);
  const branch = (node, depth) => {
    const update = first.get(node), at = updates.at[update], message = updates.message[update], below = receivers.get(node);
    const time = link(at === start ? "first" : `+${duration(at - start)}`, { at, message: message === NONE ? null : message });
    const line = [nodeLink(node), " ", time, updates.kind[update] === REPAIR ? element("b", { class: "repair" }, " repair") : ""];
    if (!below) return element("li", {}, line);
    const list = memoized(() => element("ul", {}, below.map((other) => branch(other, depth + 1))));
    const summary = element("summary", {}, line, element("span", { class: "quiet" }, ` → ${below.length}`));
    if (first.size <= 60 || depth < 2) return element("li", {}, element("details", { open: "" }, summary, list()));
    return element("li", {}, element("details", { toggle: ({ target }) => target.append(list()) }, summary));
  };
  return element("ul", { class: "tree" }, nodes.filter((node) => !first.has(senderOf(node))).map((node) => branch(node, 0)));
}
