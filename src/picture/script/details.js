// The panel beside the cluster: the moments of the run, or details of what is selected.

const link = (text, changes) => element("button", { type: "button", class: "link", click: () => { pause(); look(changes); } }, text);
const nodeLink = (node) => link(`n${node}`, { node });
const valueLink = (run, value) => link(shortened(run.labels[value], 40), { value });
const messageLink = (run, message) => link(messageText(run, message), { message, at: run.messages.at[message] });
const paragraph = (...children) => element("p", {}, ...children);

// Returns a line with a title and the first items of a list, or nothing if the list is empty.
function listLine(title, items, most, show) {
  const shown = Array.from(items.slice(0, most), show).flatMap((item, index) => (index === 0 ? [item] : [", ", item]));
  return items.length === 0 ? [] : paragraph(title, " ", shown, items.length > most ? ` and ${items.length - most} more` : "");
}

// Returns small pictures of the cluster, which `paintPictures` draws. A click goes to their times.
function pictures(run, moments) {
  const isShort = moments.length > 1 && (moments.at(-1).at - moments[0].at) * run.unit < 2e9;
  return element("div", { class: "pictures" }, moments.map((moment) => {
    const time = element("b", {}, seconds(run, moment.at, isShort ? 4 : 2)), canvas = element("canvas", { "aria-hidden": "true" });
    canvas.moment = moment;
    return element("button", { type: "button", click: () => moveTo(moment.at) }, canvas, element("span", {}, time, ` ${moment.text}`));
  }));
}

// Returns the moments of a value: its start, the fault that held it up, how it spread, and its end.
function momentsOf(run, value) {
  const { at, count, first, last, isLost } = run.spreads[value], all = run.present.length, end = isLost ? run.end : last, moments = [];
  const add = (time, text, isWorst = false) => moments.push({ at: time, text, value, isWorst });
  const countAt = (time) => count[lowest(at, time + 1) - 1] ?? 0, reaches = (share) => at[count.findIndex((it) => it >= all * share)];
  if (at.length === 0) return moments;
  add(first, `n${run.news.node[run.newsOf(value)[0]]} has it first`);
  const faults = run.faults.filter((fault) => fault.until > first && fault.until <= end && fault.until < run.end);
  const fault = faults.reduce((latest, it) => (latest && latest.until > it.until ? latest : it), null);
  if (fault) add(fault.until - 1, `${countAt(fault.until - 1)} of ${all} have it at the end of ${shortened(fault.words, 30)}`, true);
  if (isLost) {
    const attempts = Array.from(run.missedOf(value).slice(-1000), (index) => run.messages.sent[run.missed.message[index]]);
    if (!fault) add(Math.max(last, ...attempts), `${countAt(Math.max(last, ...attempts))} of ${all} have it after the last attempt`, true);
    add(run.end, `${all - countAt(run.end)} of ${all} lack it at the end`);
  } else {
    if (!fault && all > 3) add(reaches(0.5), "Half of the nodes have it", true);
    if (all >= 10) add(reaches(0.9), "Nine of ten have it");
    add(last, countAt(run.end) === all ? "All have it" : `${countAt(run.end)} of ${all} have it`);
  }
  return moments.filter((moment, index) => moment.at >= 0 && moment.at !== moments[index + 1]?.at);
}

function aboutRun(run) {
  const slowest = byId("slowest")?.cloneNode(true), title = (text) => element("h2", {}, text);
  if (slowest) [slowest.open, slowest.id] = [true, ""];
  const requests = run.shows === "requests" ? [title("Requests"), element("ul", { id: "requests" })] : [];
  return [title("The run"), pictures(run, run.moments.map((moment) => ({ ...moment, value: null }))), slowest ?? [], requests];
}

// Describes a value: how far it came, which nodes lack it and why, and the tree of messages by which it spread.
function aboutValue(run, value) {
  const { news, operations, values } = run, first = new Map(), toAll = values.toAll[value];
  for (const index of run.newsOf(value)) if (news.how[index] <= REPAIR && !first.has(news.node[index])) first.set(news.node[index], index);
  const repairs = [...first.values()].filter((index) => news.how[index] === REPAIR).length;
  const request = Array.from(operations.at.keys()).find((operation) => operations.value(operation) === value);
  return [
    element("h2", {}, `Value ${run.labels[value]}`),
    request === undefined ? [] : paragraph(link(requestText(run, request), { operation: request }),
      ` at ${seconds(run, operations.at[request])}; the request ${outcomeText(run, request)}.`),
    paragraph(`In the end, ${first.size} of ${run.present.length} nodes received it${repairs > 0 ? `, ${repairs} of them by a repair` : ""}.`,
      toAll < Infinity ? ` Time to all nodes: ${duration(run, toAll)}.` : ""),
    values.forgiven[value] < Infinity ? paragraph("The only node that had it lost its disk, so no protocol could keep it.") : [],
    run.spreads[value].count.at(-1) === run.present.length ? [] : whyLacking(run, value, first),
    pictures(run, momentsOf(run, value)),
    first.size > 1 ? [element("h3", {}, "How it spread"), treeOf(run, value, first)] : [],
  ];
}

function whyLacking(run, value, first) {
  const { news, messages, missed } = run, end = new State(run).seek(run.end), lacking = run.present.filter((node) => !end.knows(node, value));
  const attempts = new Map(Array.from(run.missedOf(value), (index) => [messages.dst[missed.message[index]], missed.message[index]]));
  const lacks = Array.from(run.newsOf(value)).filter((index) => news.how[index] === MISSING);
  const reason = (node) => {
    const lack = lacks.findLast((index) => news.node[index] === node), message = attempts.get(node);
    if (lack !== undefined && news.message[lack] < 0) return [` had it, but a read at ${seconds(run, news.at[lack])} lacks it`];
    if (first.has(node)) return [" had it, but lost it in a crash"];
    if (lack !== undefined) return [" received it with ", messageLink(run, news.message[lack]), ", but no read returned it"];
    return [": ", messageLink(run, message), ` ${fateText(run, message)} at ${seconds(run, messages.at[message])}`];
  };
  const isTried = (node) => attempts.has(node) || first.has(node) || lacks.some((index) => news.node[index] === node);
  const tried = lacking.filter(isTried);
  return [
    element("p", { class: "bad" }, `${counted(lacking.length, "node")} ${lacking.length === 1 ? "lacks" : "lack"} the value at the end:`),
    element("ul", { class: "trouble" }, tried.slice(0, 8).map((node) => element("li", {}, nodeLink(node), reason(node)))),
    tried.length > 8 ? paragraph(`and ${tried.length - 8} more`) : [],
    listLine("No message with the value was sent to", lacking.filter((node) => !isTried(node)), 20, nodeLink),
  ];
}

// Returns the tree of nodes that a value took. `first` has the index of the news with which each node got it.
function treeOf(run, value, first) {
  const { news, messages } = run, start = Math.min(run.values.asked[value], run.spreads[value].first), shown = new Set();
  const senderOf = (node) => (news.message[first.get(node)] < 0 ? -1 : messages.src[news.message[first.get(node)]]);
  const nodes = [...first.keys()], receivers = groupBy(nodes.map(senderOf), run.nodes);
  const branch = (node, depth) => {
    shown.add(node);
    const index = first.get(node), at = news.at[index], message = news.message[index] < 0 ? null : news.message[index];
    const below = Array.from(receivers(node), (index) => nodes[index]).filter((other) => !shown.has(other));
    const time = link(at === start ? "first" : `+${duration(run, at - start)}`, { at, message });
    const line = [nodeLink(node), " ", time, news.how[index] === REPAIR ? element("b", { class: "repair" }, " repair") : ""];
    if (below.length === 0) return element("li", {}, line);
    const list = () => element("ul", {}, below.map((other) => branch(other, depth + 1))), isOpen = first.size <= 60 || depth < 2;
    const summary = element("summary", {}, line, element("span", { class: "quiet" }, ` → ${below.length}`));
    const fold = element("details", {}, summary, isOpen ? list() : []);
    fold.open = isOpen;
    if (!isOpen) fold.addEventListener("toggle", () => fold.append(list()), { once: true });
    return element("li", {}, fold);
  };
  return element("ul", { class: "tree" }, nodes.filter((node) => !first.has(senderOf(node))).map((node) => branch(node, 0)));
}

function aboutNode(run, node) {
  const { messages, operations, lives, events } = run, received = run.receivedBy(node);
  const arrived = received.filter((message) => messages.fate[message] === ARRIVED).length;
  const indices = (list) => Array.from(list.node.keys()).filter((index) => list.node[index] === node);
  const changes = ["starts", "crashes", "crashes and loses its disk", "is paused", "resumes", "misses the answer of a service",
    "begins a sync", "has synced", "loses unsynced writes"];
  const timeLink = (at) => link(seconds(run, at), { at });
  return [
    element("h2", {}, `Node n${node}`),
    element("p", { id: "status" }),
    paragraph(`In the whole run it sent ${counted(run.sentBy(node).length, "message")} and received ${arrived}; `,
      `${received.length - arrived} to it were dropped. Clients sent it ${counted(indices(operations).length, "request")}.`),
    listLine("Changes:", indices(lives), 12, (index) => [timeLink(lives.at[index]), ` it ${changes[lives.kind[index]]}`]),
    listLine("Events:", indices(events), 20, (index) => [timeLink(events.at[index]), ` ${events.text(index)}`]),
  ];
}

// Says what is wrong with a node at the time of the state.
function statusText(run, node, state) {
  const troubles = state.troubles(node);
  const status = troubles[DOWN] ? "is down" : troubles[PAUSED] ? "is paused" : troubles[SYNCING] ? "waits for its disk" : "runs";
  const lacks = run.shows === "values" ? `, and lacks ${counted(state.missing(node), "old value")}` : "";
  const doubts = run.shows === "members" ? `; ${troubles[REMOVED]} others have removed it, and ${troubles[SUSPECTED]} suspect it` : "";
  return `It ${status} at ${seconds(run, state.at)}${lacks}${doubts}.`;
}

// Describes a message, with the messages that may have caused it, and those that it caused.
function aboutMessage(run, message) {
  const { src, dst, sent, at, fate } = run.messages, { missed, news } = run, brought = Array.from(run.newsOfMessage(message));
  const causes = run.receivedBy(src[message]).filter((other) => at[other] === sent[message] && fate[other] === ARRIVED && other !== message);
  const effects = run.sentBy(dst[message]).filter((other) => fate[message] === ARRIVED && sent[other] === at[message] && other !== message);
  const lost = Array.from(missed.message.keys()).filter((index) => missed.message[index] === message).map((index) => missed.value[index]);
  const valuesThat = (...how) => brought.filter((index) => how.includes(news.how[index])).map((index) => news.value[index]);
  const show = (value) => valueLink(run, value);
  return [
    element("h2", {}, messageText(run, message)),
    paragraph(`Sent at ${seconds(run, sent[message], 6)}. It ${fateText(run, message)}.`),
    listLine("New values:", valuesThat(NEW, REPAIR), 20, show),
    listLine("Known values:", valuesThat(KNOWN), 20, show),
    listLine("Values that no later read returned:", valuesThat(MISSING), 20, show),
    listLine("Values that the receiver lacked:", lost, 20, show),
    listLine(`n${src[message]} had just received`, causes, 3, (other) => messageLink(run, other)),
    listLine(`In response, n${dst[message]} sent`, effects, 6, (other) => messageLink(run, other)),
    element("pre", { id: "body" }),
  ];
}

function aboutOperation(run, operation) {
  const { at, lacks, name, value } = run.operations, values = value(operation) < 0 ? [] : [value(operation)];
  return [
    element("h2", {}, `${name(operation)}: ${requestText(run, operation)}`),
    paragraph(`Sent at ${seconds(run, at[operation], 6)}. The request ${outcomeText(run, operation)}.`),
    lacks[operation] > 0 ? paragraph(`The answer lacks ${counted(lacks[operation], "value")} that had been acknowledged before.`) : [],
    listLine("Value:", values, 1, (value) => valueLink(run, value)),
    element("pre", { id: "body" }),
  ];
}

// Shows the text of the selected message, or of the selected request and its answer.
async function showBody(run, { message, operation }) {
  const { messages, requests, answers } = await run.bodies(), target = byId("body");
  if (!target || message !== view.message || operation !== view.operation) return;
  const body = message === null ? [requests[operation], answers[operation]].filter(Boolean).join("\n") : messages[message - run.firstBody];
  target.textContent = body ?? "(Not stored. Create the page for a shorter time, with --from and --until.)";
}

// Returns the requests without an answer at this time.
function openRequests({ operations: { at, took, outcome } }, now) {
  const last = lowest(at, now + 1), latest = Array.from({ length: Math.min(last, 400) }, (_, index) => last - 1 - index);
  return latest.filter((operation) => outcome[operation] === OPEN || at[operation] + took[operation] > now);
}

// Lists the requests that wait for an answer, and then the latest others.
async function showRequests(run, now) {
  const { requests, answers } = await run.bodies(), list = byId("requests"), { operations } = run, open = openRequests(run, now);
  if (!list || now !== view.at) return;
  const last = lowest(operations.at, now + 1), latest = Array.from({ length: Math.min(last, 8) }, (_, index) => last - 1 - index);
  list.replaceChildren(...[...new Set([...open, ...latest])].slice(0, 9).map((operation) => {
    const isOpen = open.includes(operation), isOk = operations.outcome[operation] === OK, name = operations.name(operation);
    const ended = isOk ? `✓ ${bodyText(answers[operation], name)}` : `✕ ${outcomeText(run, operation)}`;
    const answer = isOpen ? `waits for ${duration(run, now - operations.at[operation])}` : ended;
    const request = [link(requestText(run, operation), { operation }), ` ${name} ${bodyText(requests[operation], name)}`];
    return element("li", { class: isOpen ? "open" : isOk ? "" : "failed" }, request, element("br"), answer);
  }));
}
