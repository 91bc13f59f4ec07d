// Texts of the page, and the elements that contain them.

const FATES = ["arrived", "was lost by the network", "", "found the receiver down", "found the receiver paused or syncing, which then crashed",
  "had an absent receiver", "was not read by the receiver", "was still in flight at the end", "waited too long for bandwidth"];
const OUTCOMES = ["has no answer", "succeeded", "failed", "has an unknown outcome"];

const byId = (id) => document.getElementById(id);

function element(tag, attributes = {}, ...children) {
  const made = document.createElement(tag);
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === "function") made.addEventListener(key, value); else made.setAttribute(key, value);
  }
  made.append(...children.flat(Infinity));
  return made;
}

const seconds = (run, at, digits = 3) => `${(at * run.unit / 1e9).toFixed(digits)} s`;
const counted = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;
const shortened = (text, most) => (text.length > most ? `${text.slice(0, most - 1)}…` : text);

// Formats a duration as the report does (src/picture/words.rs), which rounds ties to even digits.
function duration(run, span) {
  const ns = span * run.unit, [unit, name] = [[1e9, "s"], [1e6, "ms"], [1e3, "us"]].find(([unit]) => ns >= unit) ?? [1, "ns"];
  const number = ns / unit, digits = number < 10 ? 2 : number < 100 ? 1 : 0, scale = 10 ** digits, isTie = number * 2 ** (digits + 1) % 2 === 1;
  return `${+(isTie ? 2 * Math.round(number * scale / 2) / scale : number).toFixed(digits)} ${name}`;
}

const messageText = ({ kinds, messages: { kind, src, dst } }, message) => `${kinds[kind[message]]} n${src[message]} → n${dst[message]}`;
const requestText = ({ operations: { client, node } }, operation) => `c${client[operation]} → n${node[operation]}`;

function fateText(run, message) {
  const { fate, sent, at, cutBy } = run.messages, fault = cutBy(message);
  if (fate[message] === CUT) return `was stopped by ${fault ? shortened(fault.words, 60) : "a cut link"}`;
  return FATES[fate[message]] + (fate[message] === ARRIVED ? ` after ${duration(run, at[message] - sent[message])}` : "");
}

function outcomeText(run, operation) {
  const { outcome, took } = run.operations;
  return `${OUTCOMES[outcome[operation]]}${took[operation] > 0 ? ` after ${duration(run, took[operation])}` : ""}`;
}

// Describes what the pointer points at.
function markText(run, { message, operation }) {
  if (message === undefined) return `${requestText(run, operation)}: ${run.operations.name(operation)}, the request ${outcomeText(run, operation)}`;
  return `${messageText(run, message)}, sent at ${seconds(run, run.messages.sent[message], 6)}: it ${fateText(run, message)}`;
}

// Returns the body of a request or an answer without quotes and without the name of its type.
function bodyText(body, name) {
  const fields = (body ?? "").replace(/^\{"type": ?"[^"]*"(, ?)?/, "").replace(/\}$/, "").replaceAll('"', "");
  return shortened(fields.startsWith(`${name}: `) ? fields.slice(name.length + 2) : fields, 120);
}
