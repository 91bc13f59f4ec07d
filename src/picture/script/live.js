// The controls of the live page. Each change runs the scenario again on the local server, and shows the new run in place of the old one.

// Milliseconds after which the page says that it waits, and a newer change cancels a run instead of waiting for it.
const SLOW_RUN = 300;
const controls = JSON.parse(byId("controls").textContent), settings = {};
let faults = controls.faults.map((fault) => fault.entry), shownFaults = faults;
// `baseline` is the state of the run at the start of a change, so a whole drag is compared with one run.
let baseline = null, latestId = 0, sentId = 0, pending = null;

const button = (text, click, attributes = {}) => element("button", { type: "button", click, ...attributes }, text);
const cursorNanos = () => Math.floor(view.at * run.unit / 1e6) * 1e6;
const showProgress = (text, className = "quiet") => Object.assign(byId("progress"), { textContent: text, className });

function stepText({ key, initial }) {
  const step = settings[key] ?? initial;
  return { null: "off", false: "off", true: "on" }[step] ?? (key.endsWith(".loss") ? `${+(100 * step).toFixed(4)} %` : step);
}

const settingTexts = () => controls.sliders.map((slider) => `${slider.label} ${stepText(slider)}`);

async function post(path) {
  const request = { method: "POST", headers: { "X-Token": location.pathname.split("/")[1] }, body: JSON.stringify({ settings, faults }) };
  const response = await fetch(path, request).catch(() => { throw new Error("the server does not answer; start view --live again"); });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

// Requests a run. While a slider is dragged, only the latest of the changes that wait is sent.
async function rerun() {
  const id = ++latestId;
  await pending;
  if (id === latestId) pending = Promise.race([fetchRun(id), new Promise((done) => setTimeout(done, SLOW_RUN))]);
}

async function fetchRun(id) {
  const startedAt = performance.now(), elapsed = () => Math.round(performance.now() - startedAt), texts = settingTexts(), sent = faults;
  const { classList } = document.body, timer = setInterval(() => {
    if (id !== sentId) return;
    classList.add("outdated");
    showProgress(`Waiting for the run: ${(elapsed() / 1000).toFixed(1)} s`);
  }, SLOW_RUN);
  sentId = id;
  try {
    const update = await post("run"), next = await readRun(update.run, update.columns, update.bodies);
    if (id !== sentId) return;
    replaceText(update.html);
    replaceRun(next, sent === shownFaults);
    listFaults(JSON.parse(update.controls).faults, sent, texts);
    classList.remove("outdated");
    showProgress(`Ran again in ${elapsed()} ms`);
  } catch (error) {
    if (id !== sentId) return;
    // A rejected fault is undone. A slider stays where it is, so the page no longer matches it.
    if (faults === sent) faults = shownFaults;
    classList.toggle("outdated", texts.some((text) => !run.settings.includes(text)));
    showProgress(`Not run: ${error.message}`, "bad");
  } finally {
    clearInterval(timer);
  }
}

// The server has escaped the HTML, as for a file.
function replaceText(html) {
  const { content } = Object.assign(element("template"), { innerHTML: html });
  const open = Array.from(document.querySelectorAll("footer [open] > summary"), (summary) => summary.textContent);
  for (const fold of content.querySelectorAll("footer details")) fold.open = open.includes(fold.firstChild.textContent);
  for (const part of ["header", "footer"]) document.querySelector(part).replaceWith(content.querySelector(part));
  for (const id of ["sequence", "omitted"]) byId(id)?.remove();
  document.querySelector("main").prepend(...content.querySelectorAll("#sequence"));
  document.querySelector("main").after(...content.querySelectorAll("#omitted"));
  byId("saved").replaceChildren();
}

// Keeps the time and the selection. If `mayJump`, a lost value replaces the selected one, and so does the slowest if the requests are others.
function replaceRun(next, mayJump) {
  const old = run, scale = old.unit / next.unit, index = next.labels.indexOf(old.labels[view.value]), worst = next.open.value;
  const isSame = index >= 0 && next.values.asked[index] === old.values.asked[view.value] * scale;
  const jumps = mayJump && view.value !== null && worst !== undefined && (!isSame || next.spreads[worst].isLost && !next.spreads[index].isLost);
  const isZoomed = view.from !== old.open.from || view.until !== old.open.until, node = next.present.includes(view.node) ? view.node : null;
  const at = view.at * scale, [from, until] = isZoomed ? [view.from * scale, view.until * scale] : [next.open.from, Math.max(next.open.until, at)];
  pause();
  before = baseline;
  setRun(next);
  look({ value: index < 0 ? null : index, node, at, from, until });
  if (jumps) follow(worst);
  showChangedFigures();
  document.dispatchEvent(new Event("toggle"));
}

function slider(setting) {
  const { key, label, steps, initial } = setting, shown = element("b", {}, stepText(setting));
  let isDragged = false;
  const input = ({ target }) => {
    if (!isDragged) baseline = state;
    isDragged = true;
    settings[key] = steps[target.value];
    shown.textContent = target.ariaValueText = stepText(setting);
    rerun();
  };
  const range = { type: "range", name: key, max: steps.length - 1, value: steps.indexOf(initial), "aria-valuetext": stepText(setting) };
  return element("label", { title: key }, label, shown, element("input", { ...range, input, change: () => { isDragged = false; } }));
}

function setFaults(changed) {
  [baseline, faults] = [state, changed];
  rerun();
}

function listFaults(listed, entries, texts) {
  shownFaults = entries;
  const lines = listed.map(({ text, entry }) => `${shortened(text, 60)} at ${entry.at}${entry.for ? ` for ${entry.for}` : ""}`);
  run.settings = [...texts, ...lines];
  byId("faults").replaceChildren(...listed.map(({ at_ns: start }, index) => {
    const replace = (...others) => setFaults(faults.flatMap((entry) => (entry === entries[index] ? others : [entry])));
    const heal = () => replace({ ...entries[index], for: `${cursorNanos() - start}ns` });
    return element("li", {}, element("span", {}, lines[index]), button("heal", heal, { title: "end it at the cursor", "data-start": start }),
      button("✕", () => replace(), { title: "remove it", "aria-label": "remove" }));
  }));
}

// Offers faults for the selected node. The buttons stay while the cursor moves, so they can be clicked while the run plays.
function offerFaults() {
  for (const heal of byId("faults").querySelectorAll("[data-start]")) heal.disabled = cursorNanos() <= +heal.dataset.start;
  const actions = byId("actions"), node = `n${view.node}`;
  if (actions.node === node) return;
  actions.node = node;
  const add = (text, fault) => button(text, () => setFaults([...faults, { at: `${cursorNanos()}ns`, for: "3s", fault }]));
  const cutOff = (name) => add(`cut ${name} off`, { partition: [[name], ["rest"]] });
  const regions = run.areas.filter(([name, ranges]) => name !== "" && isIn(ranges, view.node)).map(([name]) => name);
  const buttons = view.node === null ? [add("cut the cluster in two", { partition: "halves" }), "or click a node to crash it"]
    : [add(`crash ${node}`, { crash: [node] }), add(`pause ${node}`, { pause: [node] }), [node, ...regions].map(cutOff)];
  actions.replaceChildren(paragraph("Add one at the cursor, for 3 s:"), element("p", { class: "tools" }, buttons));
}

async function save() {
  const { name, text, command } = await post("save"), href = URL.createObjectURL(new Blob([text], { type: "application/json" }));
  element("a", { href, download: name }).click();
  URL.revokeObjectURL(href);
  byId("saved").replaceChildren("To repeat this run in your download folder: ", element("code", {}, command));
}

started.then(() => {
  byId("sliders").append(...controls.sliders.map(slider));
  listFaults(controls.faults, faults, settingTexts());
  byId("save").addEventListener("click", () => save().catch((error) => showProgress(`Not saved: ${error.message}`, "bad")));
  addEventListener("painted", offerFaults);
  paintSoon();
});
