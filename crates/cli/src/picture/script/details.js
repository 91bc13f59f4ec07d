// The panel beside the cluster: the moments of the run, or details of what is selected.

// Maximum number of crashes with a picture, and of nodes in the list of states.
const MAX_CRASH_PICTURES = 30;
const MAX_LISTED_STATES = 12;

const heading = (text) => element("h2", {}, text);
const link = (text, changes) => button(text, () => jump(changes), { class: "link" });
const nodeLink = (node) => link(nodeName(node), { node });
const timeLink = (at) => link(seconds(at), { at });
const valueLink = (value) => link(shortened(run.values.label[value], 40), { value });
const messageLink = (message) => link(messageText(message), { message, at: run.messages.at[message] });
const requestLink = (operation) => link(requestText(operation), { operation });
const failureNote = () => element("p", { id: "wrong" }, "✗ The run fails here:", element("br"), withCode(run.failure.text));
// The node whose log the details show: the selected one, or the one that handled the selected request.
const handlerOf = (operation) => (operation === run.failure?.operation ? run.failure.node : responderOf(operation));
const loggedNode = () => view.node ?? (view.operation === null ? null : handlerOf(view.operation));

function showDetails() {
  const describe = (key, about) => (view[key] === null ? [] : about(view[key]));
  const back = button("← whole run", () => setView(NOTHING), { class: "back" }), logs = element("div", { id: "logs" });
  const states = run.states ? [view.message === null ? stateComparison() : [], element("div", { id: "node-state" })] : [];
  // The diagram of a system follows its calls instead.
  const knowsCauses = run.bodyColumns.some(([table]) => table === "steps") || !run.names && run.messages.at.length > 0;
  const hasCauses = knowsCauses && (view.message !== null || loggedNode() !== null);
  const causes = hasCauses ? element("div", { id: "causes" }) : [];
  // The causes of a message follow it, and not the node that may be selected, too.
  const [messageCauses, otherCauses] = view.message === null ? [[], causes] : [causes, []];
  const details = [describe("message", aboutMessage), messageCauses, describe("operation", aboutOperation), describe("node", aboutNode)];
  // The details of a value are long, so they follow a log that belongs to the selection.
  const value = describe("value", aboutValue);
  const rest = loggedNode() === null ? [otherCauses, states, value, logs] : [states, logs, otherCauses, value];
  const isSelected = Object.keys(NOTHING).some((key) => view[key] !== null);
  const allStates = run.failure && view.message === null ? element("div", { id: "states" }) : [];
  byId("details").replaceChildren(...(isSelected ? [back, allStates, details, rest] : [allStates, aboutRun(), logs]).flat(Infinity));
  byId("details").scrollTop = 0;
  byId("value").value = run.values.label[view.value] ?? "";
  setTimeout(paintThumbnails, 100);
}

// Scrolls the window if the beginning of the details is outside it.
function revealDetails() {
  const { top } = byId("details").getBoundingClientRect();
  const lowestTop = innerHeight - 160;
  if (top < 0 || top > lowestTop) scrollBy(0, top < 0 ? top - 8 : top - lowestTop);
}

// Returns the first items of a list with commas between them, and the number of the others.
function listItems(items, max, show) {
  const shown = items.slice(0, max).map((item, index) => [index === 0 ? "" : ", ", show(item)]);
  return [shown, items.length > max ? ` and ${items.length - max} more` : ""];
}

// Returns a line with a title and the first items of a list, or nothing if the list is empty.
function listLine(title, items, max, show) {
  return items.length === 0 ? [] : paragraph(title, " ", listItems(items, max, show));
}

// Returns small pictures of the cluster, which `paintThumbnails` draws. A click goes to their times.
function thumbnails(moments) {
  const isShort = moments.length > 1 && (moments.at(-1).at - moments[0].at) * run.unit < 2e9;
  return element("div", { class: "pictures" }, moments.map(({ at, text }) => {
    const caption = element("span", {}, element("b", {}, seconds(at, isShort ? 4 : 2)), " ", withCode(text));
    return button([element("canvas", { "aria-hidden": "true", "data-at": at }), caption], () => jump({ at }));
  }));
}

function paintThumbnails() {
  const state = new State(run);
  for (const canvas of byId("details").querySelectorAll("canvas")) {
    const width = canvas.parentElement.clientWidth - 10, style = { value: view.value, glow: run.medianLatency / 2, isSmall: true };
    paintCluster(new Canvas(canvas, Math.round(width * 0.52), width), state.seek(+canvas.dataset.at), style);
  }
}

function aboutRun() {
  const slowest = byId("slowest") ? Object.assign(byId("slowest").cloneNode(true), { open: true, id: "" }) : [];
  const requests = run.shows === "requests" ? [heading("Requests"), element("ul", { id: "requests" })] : [];
  const toMoment = (crash) => ({ at: crash.detection.at ?? Math.min(crash.until - 1, run.end), text: crashText(crash) });
  const crashes = crashesOf(run).slice(0, MAX_CRASH_PICTURES).map(toMoment);
  const moments = [...run.moments, ...crashes, ...(run.failure ? [{ at: run.failure.at, text: `✗ ${run.failure.text}` }] : [])];
  const pictures = thumbnails(moments.sort((one, other) => one.at - other.at));
  return [heading("The run"), stateComparison(), crashTable(crashesOf(run)), pictures, slowest, requests];
}

// Returns a table that says for each crash how long it took until all nodes knew, and those of each region.
function crashTable(crashes) {
  if (crashes.length === 0) return [];

  const regions = regionsOf(run);
  const cell = (content, tag = "td") => element(tag, { class: "number" }, content);
  const row = (crash) => {
    const { node, from, until, took, detection } = crash;
    const all = took === null ? (until === NONE ? "never" : "back before") : link(duration(took), { node, at: detection.at });
    const byRegion = regions.map(({ nodes }) => measureDetection(crash, nodes)).map((time) => (time === null ? "–" : durationOrNever(time)));
    return element("tr", {}, element("td", {}, nodeLink(node)), [timeLink(from), all, ...byRegion].map((content) => cell(content)));
  };
  const titles = ["gone at", "all knew after", ...regions.map(({ name }) => name)];
  const head = element("thead", {}, element("tr", {}, element("th"), titles.map((title) => cell(title, "th"))));
  return element("div", { id: "crashes", class: "wide" }, element("table", {}, head, element("tbody", {}, crashes.map(row))));
}

// Says which values a node has at the cursor, and which it lacks although other nodes have them.
function heldValuesText(node) {
  const existing = [...run.spreads.keys()].filter((value) => state.holders[value] > 0);
  const { has = [], lacks = [] } = Object.groupBy(existing, (value) => (state.knows(node, value) ? "has" : "lacks"));
  const held = has.length === 0 ? "no value" : has.length > 6 ? counted(has.length, "value") : listItems(has, 6, valueLink);
  return ["has ", held, lacks.length === 0 ? "" : element("span", { class: "bad" }, "; lacks ", listItems(lacks, 6, valueLink))];
}

// Lists the state of each node of a small cluster at the cursor: the one that the node shows, or else its values.
function showAllStates() {
  const nodes = run.present.filter((node) => run.shows === "values" || run.states?.node.includes(node));
  if (!byId("states") || nodes.length === 0 || nodes.length > MAX_LISTED_STATES) return;

  const item = (node) => {
    const json = run.states?.json[stateRowsOf(node).at(-1)];
    const shown = json ? element("code", {}, shortened(json, 100)) : run.shows === "values" ? heldValuesText(node) : "no state at this time";
    return element("li", {}, nodeLink(node), state.troubles(node)[DOWN] ? " is down; before that: " : " ", shown);
  };
  byId("states").replaceChildren(element("h3", {}, `The nodes at ${seconds(view.at)}`), element("ul", {}, nodes.map(item)));
}

// Returns the rows of a node in the table `states` up to the cursor, or none if the page lacks the states of that time.
function stateRowsOf(node) {
  const { states, statePeriod: [from, until] } = run;
  return view.at < from || view.at > until ? [] : rowsWith(states.node, node).filter((row) => states.at[row] <= view.at);
}

function aboutNode(node) {
  const { traffic, operations, lifecycle, events } = run;
  const describeChange = (row) => (lifecycle.lost?.[row] ? `loses ${lifecycle.lost[row]}` : LIFECYCLE[lifecycle.kind[row]]);
  return [
    heading(`Node ${nodeName(node)}`),
    run.failure?.node === node && run.failure.operation === null ? failureNote() : [],
    element("p", { id: "status" }),
    crashTable(crashesOf(run).filter((crash) => crash.node === node)),
    run.shows === "values" && view.message === null ? element("div", { id: "lacks" }) : [],
    paragraph(`In the whole run it sent ${counted(traffic.sent[node], "message")} and received ${traffic.received[node]}; `,
      `${traffic.dropped[node]} to it were dropped. Clients sent it ${counted(rowsWith(operations.node, node).length, "request")}.`),
    listLine("Changes:", rowsWith(lifecycle.node, node), 12, (row) => [timeLink(lifecycle.at[row]), ` it ${describeChange(row)}`]),
    listLine("Events:", rowsWith(events.node, node), 20, (row) => [timeLink(events.at[row]), ` ${run.eventTexts[events.text[row]]}`]),
    run.activity ? element("div", { id: "activity" }) : [],
  ];
}

// Lists the last file operations and waits of the selected node.
function showActivity() {
  if (!byId("activity")) return;
  const { at, node, text } = run.activity;
  const rows = rowsWith(node, view.node).filter((row) => at[row] <= view.at).slice(-6);
  const item = (row) => element("li", {}, element("span", { class: "quiet" }, `${seconds(at[row])} `), text[row]);
  const list = [element("h3", {}, "Its last file operations and waits"), element("ul", {}, rows.map(item))];
  byId("activity").replaceChildren(...(rows.length === 0 ? [] : list));
}

/** @returns {HTMLElement[]} How the states of two nodes differ at the end of a run that fails. */
function stateComparison() {
  if (!run.stateComparison) return [];
  const { title, lines } = run.stateComparison;
  return [element("h3", {}, title), element("ul", { class: "changes" }, lines.map((line) => element("li", {}, line)))];
}

/**
 * Shows the last changes and the current state of the selected node, or of the node that got the selected message or request.
 * @returns {void}
 */
function showNodeState() {
  const panel = byId("node-state");
  const node = view.message === null ? loggedNode() : run.messages.dst[view.message];
  if (!panel || node === null) return;

  const title = element("h3", {}, `The state of ${nodeName(node)}, and its last changes`);
  const [from, until] = run.statePeriod;
  if (view.at < from || view.at > until) {
    panel.replaceChildren(title, paragraph(`The page has the states from ${seconds(from)} to ${seconds(until)}. For another time, use --until.`));
    return;
  }

  const { at, json, changes } = run.states;
  const missing = run.states.node.includes(node) ? "It has no state yet." : "It shows no state in this run.";
  const rows = stateRowsOf(node).slice(-4);
  const items = rows.flatMap((row) => changes[row].split("\t").map((change) => element("li", {}, timeLink(at[row]), ` ${change}`)));
  panel.replaceChildren(title, element("pre", {}, json[rows.at(-1)] ?? missing), element("ul", { class: "changes" }, items));
}

// Lists what has led to the selected message, to the answer to the selected request, or to the last step of
// the selected node. Where the page has no steps, it lists the messages and requests.
async function showCauses() {
  const tables = byId("causes") && await run.readBodies();
  if (!tables || !byId("causes")) return;

  const { message, operation } = view;
  const time = operation === null ? view.at : run.operations.at[operation] + run.operations.took[operation];
  const inputs = new Inputs(run);
  const node = operation === null ? view.node : handlerOf(operation);
  const latest = message === null ? inputs.listByNode(node, time) : inputs.listByMessage(message);
  const content = stepList(tables, latest[0]?.at ?? 0) ?? inputList(tables, latest, time);
  byId("causes").replaceChildren(element("h3", {}, "What led to it, the latest first"), ...content);
}

// Returns the list of the steps that have led to the selection, or null if the page lacks the last of them.
// `lastInputAt` is the time of the last message or request to the selected node.
function stepList(tables, lastInputAt) {
  if (!tables.steps) return null;
  const causes = new Causes({ ...tables, messages: run.messages });
  const { at, node, sender, text } = tables.steps;
  let step;
  if (view.message !== null) {
    step = causes.findByMessage(view.message);
  } else if (view.operation !== null) {
    step = causes.findByRequest(run.operations.number[view.operation]);
  } else if (lastInputAt <= at.at(-1)) {
    step = causes.findByNode(view.node, view.at);
  }
  if (step === undefined) return null;

  const item = (row) => {
    const place = sender[row] === NONE ? nodeName(node[row]) : `${nodeName(sender[row])} → ${nodeName(node[row])}`;
    const message = causes.findMessage(row), selection = message === undefined ? { node: node[row] } : { message };
    return causeItem(at[row], place, selection, text[row]);
  };
  return [element("ul", { class: "changes" }, causes.list(step, 12).reverse().map(item))];
}

// Returns the list of these messages and requests, and says what the page leaves out at this time.
function inputList({ bodies }, inputs, time) {
  const { src, dst, kind, delivery } = run.messages;
  const item = ({ at, message, operation }) => {
    if (message === undefined) {
      const name = functionText(operation);
      return causeItem(at, requestText(operation), { operation }, `request ${name} ${bodyText(bodies.requests[operation], name)}`);
    }

    const name = run.kinds[kind[message]];
    const text = `${name} ${shortened(bodyText(bodies.messages[message - run.firstBody], name), 60)}`.trim();
    const gains = valuesIn(message, NEW, REPAIR).map((value) => run.values.label[value]).join(", ");
    const effect = delivery[message] !== ARRIVED ? ` (${deliveryText(message)})` : gains && ` ⇒ gains ${shortened(gains, 60)}`;
    return causeItem(at, `${nodeName(src[message])} → ${nodeName(dst[message])}`, { message }, text + effect);
  };

  const isComplete = state.hasAllMessages(time);
  if (isComplete && inputs.length === 0) return [paragraph("No message or request has reached it so far.")];
  const hint = isComplete ? "The page has no timers and no changes of state for this time."
    : "The page has only some of the messages of this time. For all, choose it with --from and --until.";
  return [element("ul", { class: "changes" }, inputs.map(item)), element("p", { class: "quiet" }, hint)];
}

function causeItem(at, place, selection, text) {
  return element("li", {}, link(`${seconds(at)} ${place}`, { ...NOTHING, ...selection, at }), ` ${text}`);
}

// Returns the values of a message whose updates are of these kinds.
function valuesIn(message, ...kinds) {
  const { updates } = run;
  return rowsWith(updates.message, message).filter((update) => kinds.includes(updates.kind[update])).map((update) => updates.value[update]);
}

// Describes a message, with the messages that may have caused it, and those that it caused.
function aboutMessage(message) {
  const { messages: { src, dst, sent, at, delivery }, missed } = run;
  // Messages are in the order of their arrival, also within one instant.
  const triggers = (cause, effect) => cause < effect && dst[cause] === src[effect] && delivery[cause] === ARRIVED;
  return [
    heading(messageText(message)),
    paragraph(`Sent at ${seconds(sent[message], 6)}. It ${deliveryText(message)}.`),
    listLine("New values:", valuesIn(message, NEW, REPAIR), 20, valueLink),
    listLine("Known values:", valuesIn(message, KNOWN), 20, valueLink),
    listLine("Values that no later read returned:", valuesIn(message, MISSING), 20, valueLink),
    listLine("Values that the receiver lacked:", rowsWith(missed.message, message).map((row) => missed.value[row]), 20, valueLink),
    listLine(`${nodeName(src[message])} had just received`, rowsWith(at, sent[message]).filter((other) => triggers(other, message)), 3, messageLink),
    listLine(`In response, ${nodeName(dst[message])} sent`, rowsWith(sent, at[message]).filter((other) => triggers(message, other)), 6, messageLink),
    bodyBlock(({ messages }) => messages[message - run.firstBody]),
  ];
}

function aboutOperation(operation) {
  const { at, node, lacks, value } = run.operations, responder = responderOf(operation);
  return [
    heading(`${functionText(operation)}: ${requestText(operation)}`),
    operation === run.failure?.operation ? failureNote() : [],
    paragraph(`Sent at ${seconds(at[operation], 6)}. The request ${outcomeText(operation)}.`),
    responder === node[operation] ? [] : paragraph("The answer came from ", nodeLink(responder), "."),
    lacks[operation] > 0 ? paragraph(`The answer lacks ${counted(lacks[operation], "value")} that had been acknowledged before.`) : [],
    value[operation] === NONE ? [] : paragraph("Value: ", valueLink(value[operation])),
    bodyBlock(({ requests, answers }) => [requests[operation], answers[operation]].filter(Boolean).join("\n")),
  ];
}

// Returns an element for the text of a message, or of a request and its answer. It is filled when the bodies are decoded.
function bodyBlock(select) {
  const block = element("pre", { id: "body" }), hint = "(Not stored. Create the page for a shorter time, with --from and --until.)";
  run.readBodies().then(({ bodies }) => block.append(select(bodies) ?? hint)).then(showLogs);
  return block;
}

// Lists the recent log lines of the selected node, or else the last line of each node.
function showLogs() {
  const { at, node, text } = run.logs, selected = loggedNode();
  if (at.length === 0) return;
  const lastOfEach = () => run.present.flatMap((node) => state.latestLines(node, 1)).sort(ascending).slice(-25);
  const lines = selected === null ? lastOfEach() : state.latestLines(selected, view.value === null ? 20 : 4);
  const origin = (line) => `${seconds(at[line])}${selected === null ? ` ${nodeName(node[line])}` : ""} `;
  const item = (line) =>
    element("li", { class: isFatalLine(run, line) ? "fatal" : "" }, element("span", { class: "quiet" }, origin(line)), text[line]);
  const [from, until] = run.logPeriod.map((time) => seconds(time));
  const hint = state.hasLogs() ? "Nothing so far." : `The page has the log from ${from} to ${until}. For another time, use --until.`;
  const title = selected === null ? "The last log line of each node" : `The log of ${nodeName(selected)} until now`;
  byId("logs")?.replaceChildren(element("h3", {}, title), lines.length > 0 ? element("ul", {}, lines.map(item)) : paragraph(hint));
  // The newest lines must be visible without scrolling.
  const list = byId("logs")?.querySelector("ul"), panel = byId("details");
  const isCut = () => list.getBoundingClientRect().bottom + panel.scrollTop > panel.getBoundingClientRect().bottom;
  while (selected !== null && list?.children.length > 4 && isCut()) list.firstChild.remove();
}

// Lists the requests that wait for an answer, and then the latest others.
async function showRequests() {
  const { bodies: { requests, answers } } = await run.readBodies(), { at, outcome } = run.operations, open = state.openRequests();
  byId("requests")?.replaceChildren(...[...new Set([...open, ...state.latestRequests(8)])].slice(0, 9).map((operation) => {
    const name = functionText(operation);
    const [status, answer] = open.includes(operation) ? ["open", `waits for ${duration(state.at - at[operation])}`]
      : outcome[operation] !== OK ? ["failed", `✕ ${outcomeText(operation)}`]
        : [operation === run.failure?.operation ? "failed" : "", `→ ${bodyText(answers[operation], name)}`];
    return element("li", { class: status }, requestLink(operation), ` ${name} ${bodyText(requests[operation], name)}`, element("br"), answer);
  }));
}
