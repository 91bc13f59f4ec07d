// Keeps the view in the address, so that a link shows others the same.

let addressTimer = 0;

const inSeconds = (at) => +(at * run.unit / 1e9).toFixed(9);

// Returns the messages from one node to another that arrive or are dropped in one instant.
function messagesAt(time, from, to) {
  const { at, src, dst } = run.messages;
  return rowsWith(at, time).filter((message) => src[message] === from && dst[message] === to);
}

// Returns a name such as "n3-n5-6.25", with a number after it if it is not the first message of that name.
// An index would stand for another message on a live page after a reload, and on a page with another --from.
function messageName(message) {
  const { at, src, dst } = run.messages;
  const position = messagesAt(at[message], src[message], dst[message]).indexOf(message);
  return `n${src[message]}-n${dst[message]}-${inSeconds(at[message])}${position > 0 ? `-${position + 1}` : ""}`;
}

// Returns the message with this name, or null if the run has none.
function findMessage(name) {
  const [, src, dst, time, number = 1] = /^n(\d+)-n(\d+)-([\d.]+(?:e-\d+)?)(?:-(\d+))?$/.exec(name) ?? [];
  return messagesAt(Math.round(time * 1e9 / run.unit), +src, +dst)[number - 1] ?? null;
}

function saveAddress() {
  const { from, until, at, value, node, message, operation, kind, order } = view;
  const parts = [
    (from > 0 || until < run.end) && `from=${inSeconds(from)}&to=${inSeconds(until)}`,
    value !== null && `value=${encodeURIComponent(run.values.label[value])}`, node !== null && `node=n${node}`,
    kind !== null && `kind=${encodeURIComponent(run.kinds[kind])}`, `at=${inSeconds(at)}`, order !== "fault" && `order=${order}`,
    view.isStretched && "stretched", operation !== null && `request=${operation}`, message !== null && `message=${messageName(message)}`,
  ];
  history.replaceState(null, "", `#${parts.filter(Boolean).join("&")}`);
}

// Saves the address after a while, also during playback. Safari allows only 100 changes in 30 s.
function saveAddressSoon() {
  addressTimer ||= setTimeout(() => {
    addressTimer = 0;
    saveAddress();
  }, playing ? 400 : 200);
}

// Shows the view of an address. After a click on a link, `saveAddress` may already have overwritten `location`.
function loadAddress({ newURL = location.href } = {}) {
  const address = new URLSearchParams(new URL(newURL).hash.slice(1).replaceAll("+", "%2B"));
  const time = (key) => (Number.isFinite(parseFloat(address.get(key))) ? Math.round(parseFloat(address.get(key)) * 1e9) / run.unit : null);
  const value = indexOrNull(run.values.label, address.get("value")), kind = indexOrNull(run.kinds, address.get("kind"));
  const node = run.present.find((node) => `n${node}` === address.get("node")) ?? null;
  const order = ["name", "topology", "arrival"].find((order) => order === address.get("order")) ?? "fault";
  const message = findMessage(address.get("message"));
  const from = time("from") ?? 0, until = time("to") ?? run.end;
  const at = time("at") ?? run.messages.at[message] ?? clamp(worstTime(value) ?? from, from, until);
  const operation = /^\d+$/.test(address.get("request")) && address.get("request") < run.operations.at.length ? +address.get("request") : null;
  setView({ value, node, message, operation, kind, order, from, until, at, isStretched: address.has("stretched") });
}
