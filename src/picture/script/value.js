// The details of a value: how far it came, which nodes lack it and why, and the tree of messages by which it spread.

function aboutValue(value) {
  const { updates, operations, values } = run, request = operations.value.indexOf(value), toAll = values.toAll[value];
  // Maps each node to the update with which it first got the value.
  const first = new Map();
  for (const update of run.arrivalsOf(value)) if (!first.has(updates.node[update])) first.set(updates.node[update], update);
  const repairs = [...first.values()].filter((update) => updates.kind[update] === REPAIR).length;
  return [
    heading(`Value ${values.label[value]}`),
    request < 0 ? [] : paragraph(requestLink(request), ` at ${seconds(operations.at[request])}; the request ${outcomeText(request)}.`),
    paragraph(`In the end, ${first.size} of ${run.present.length} nodes received it${repairs > 0 ? `, ${repairs} of them by a repair` : ""}.`,
      toAll === NONE ? "" : ` Time to all nodes: ${duration(toAll)}.`),
    values.forgivenAt[value] === NONE ? [] : paragraph("The only node that had it lost its disk, so no protocol could keep it."),
    run.spreads[value].count.at(-1) === run.present.length ? [] : whyLacking(value, first),
    thumbnails(momentsOf(value)),
    first.size > 1 ? [element("h3", {}, "How it spread"), treeOf(value, first)] : [],
  ];
}

// Returns the moments of a value in the order of time: its start, the fault that held it up, how it spread, and its end.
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

function whyLacking(value, first) {
  const { updates, messages } = run, end = new State(run).seek(run.end), lacking = run.present.filter((node) => !end.knows(node, value));
  const attempts = new Map(run.attemptsOf(value).map((message) => [messages.dst[message], message]));
  const missing = run.updatesOf(value).filter((update) => updates.kind[update] === MISSING);
  const lacks = new Map(missing.map((update) => [updates.node[update], update]));
  const reason = (node) => {
    const lack = lacks.get(node), message = attempts.get(node);
    if (updates.message[lack] === NONE) return ` had it, but a read at ${seconds(updates.at[lack])} lacks it`;
    if (first.has(node)) return " had it, but lost it when it went down";
    if (lacks.has(node)) return [" received it with ", messageLink(updates.message[lack]), ", but no read returned it"];
    return [": ", messageLink(message), ` ${deliveryText(message)} at ${seconds(messages.at[message])}`];
  };
  const isTried = (node) => attempts.has(node) || first.has(node) || lacks.has(node), tried = lacking.filter(isTried);
  return [
    element("p", { class: "bad" }, `${counted(lacking.length, "node")} ${lacking.length === 1 ? "lacks" : "lack"} the value at the end:`),
    element("ul", { class: "trouble" }, tried.slice(0, 8).map((node) => element("li", {}, nodeLink(node), reason(node)))),
    tried.length > 8 ? paragraph(`and ${tried.length - 8} more`) : [],
    listLine("No message with the value was sent to", lacking.filter((node) => !isTried(node)), 20, nodeLink),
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
