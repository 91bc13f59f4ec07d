// The controls of the live page. Each change runs the scenario again on the local server, and shows the new run in place of the old one.

// Milliseconds after which the page says that it waits, and a newer change cancels a run instead of waiting for it.
const SLOW_RUN = 300;
const controls = JSON.parse(byId("controls").textContent), settings = {};
// The `faults` and the `deviations` for the next run, and those of the run that is shown.
let schedule = { faults: controls.faults.map(({ entry }) => entry), deviations: controls.deviations.map(({ entry }) => entry) };
let shownSchedule = schedule;
// `baseline` is the state of the run at the start of a change, so a whole drag is compared with one run.
let baseline = null, isDragging = false, latestId = 0, sentId = 0, pending = null;

// Returns the time that the clock shows.
const cursorNanos = () => Math.round(parseFloat(clockText()) * 1e9);
const showProgress = (text, className = "quiet") => Object.assign(byId("progress"), { textContent: text, className });
const settingTexts = () => Array.from(byId("sliders").children, (label) => label.textContent);

async function post(path) {
  const request = { method: "POST", headers: { "X-Token": location.pathname.split("/")[1] }, body: JSON.stringify({ settings, ...schedule }) };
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
  const startedAt = performance.now(), elapsed = () => Math.round(performance.now() - startedAt), texts = settingTexts(), sent = schedule;
  const { classList } = document.body, timer = setInterval(() => {
    if (id !== sentId) return;
    classList.add("outdated");
    showProgress(`Waiting for the run: ${(elapsed() / 1000).toFixed(1)} s`);
  }, SLOW_RUN);
  sentId = id;
  try {
    const update = await post("run"), next = await readRun((name) => update[name]);
    if (id !== sentId) return;
    replaceText(update.html);
    replaceRun(next, sent === shownSchedule);
    listFaults(JSON.parse(update.controls), sent, texts);
    classList.remove("outdated");
    showProgress(`Ran again in ${elapsed()} ms`);
  } catch (error) {
    if (id !== sentId) return;
    // A rejected fault is undone. A slider stays where it is, so the page no longer matches it.
    if (schedule === sent) schedule = shownSchedule;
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
  for (const id of ["failure", "omitted"]) byId(id)?.remove();
  document.querySelector("main").prepend(...content.querySelectorAll("#failure"));
  document.querySelector("main").after(...content.querySelectorAll("#omitted"));
  byId("saved").replaceChildren();
}

// Keeps the time and the selection. If `mayJump`, a lost value replaces the selected one, and so does the slowest if the requests are others.
function replaceRun(next, mayJump) {
  const scale = run.unit / next.unit, value = sameValueIn(next), worst = next.open.value;
  const isSame = value !== null && next.values.askedAt[value] === run.values.askedAt[view.value] * scale;
  const jumps = mayJump && view.value !== null && worst !== null && (!isSame || next.spreads[worst].isLost && !next.spreads[value].isLost);
  const isZoomed = view.from !== run.open.from || view.until !== run.open.until, node = next.present.includes(view.node) ? view.node : null;
  const at = view.at * scale, [from, until] = isZoomed ? [view.from * scale, view.until * scale] : [next.open.from, Math.max(next.open.until, at)];
  before = baseline;
  setRun(next);
  jump({ value, node, at, from, until });
  if (jumps) selectValue(worst);
  if (mayJump && next.failure && run.shows !== "values") showFailure();
  showChangedFigures();
  fitAllLabels();
}

function slide({ target: slider }) {
  const { steps, texts } = controls.sliders.find(({ key }) => key === slider.name);
  if (!isDragging) baseline = state;
  isDragging = true;
  settings[slider.name] = steps[slider.value];
  slider.previousSibling.textContent = slider.ariaValueText = texts[slider.value];
  rerun();
}

// Replaces the list `faults` or `deviations`, and runs the scenario again.
function setList(key, entries) {
  [baseline, schedule] = [state, { ...schedule, [key]: entries }];
  rerun();
}

// Adds a fault at the time that the clock shows, unless it is there already, as after a double click.
function addFault(fault) {
  const entry = { at: `${cursorNanos()}ns`, for: "3s", fault };
  if (schedule.faults.some((other) => JSON.stringify(other) === JSON.stringify(entry))) return;
  // The clock rounds, so the cursor could be just before the fault.
  setView({ at: cursorNanos() / run.unit });
  setList("faults", [...schedule.faults, entry]);
}

// Lists the faults and the deviations of a run. `sent` has the entries of the request, in the same order.
function listFaults({ faults, deviations }, sent, texts) {
  shownSchedule = sent;
  run.settings = [...texts, ...[...faults, ...deviations].map(({ text }) => text)];
  const replace = (key, index, ...others) => setList(key, schedule[key].flatMap((entry) => (entry === sent[key][index] ? others : [entry])));
  const removeButton = (key, index) => button("✕", () => replace(key, index), { title: "remove it", "aria-label": "remove" });

  const faultItem = ({ text, at_ns: start, until_ns: end }, index) => {
    const heal = () => replace("faults", index, { ...sent.faults[index], for: `${cursorNanos() - start}ns` });
    const healButton = button("heal", heal, { title: "end it at the cursor", "data-start": start, "data-end": end });
    return element("li", {}, element("span", {}, text), healButton, removeButton("faults", index));
  };
  const deviationItem = ({ text, took_effect: tookEffect }, index) => {
    const label = element("span", {}, text, tookEffect ? "" : " (no effect in this run)");
    return element("li", { class: tookEffect ? "" : "idle" }, label, removeButton("deviations", index));
  };
  byId("faults").replaceChildren(...faults.map(faultItem), ...deviations.map(deviationItem));
}

// Offers faults for the selected node. The buttons stay while the cursor moves, so they can be clicked while the run plays.
const offerFaults = memoized((selected) => {
  const add = (text, fault) => button(text, () => addFault(fault));
  const cutOff = (name) => add(`cut ${name} off`, { partition: [[name], ["rest"]] }), node = `n${selected}`;
  const regions = layout.areas.filter(({ nodes }) => nodes.includes(selected)).map(({ name }) => name);
  const buttons = selected === null ? [add("cut the cluster in two", { partition: "halves" }), "or click a node to crash it"]
    : [add(`crash ${node}`, { crash: [node] }), add(`pause ${node}`, { pause: [node] }), ...[node, ...regions].map(cutOff)];
  byId("actions").replaceChildren(...buttons);
});

addEventListener("painted", () => {
  for (const heal of byId("faults").querySelectorAll("[data-start]")) {
    heal.disabled = cursorNanos() <= +heal.dataset.start || cursorNanos() >= +heal.dataset.end;
  }
  offerFaults(view.node);
});

async function save() {
  const { name, text, command } = await post("save"), href = URL.createObjectURL(new Blob([text], { type: "application/json" }));
  element("a", { href, download: name }).click();
  URL.revokeObjectURL(href);
  byId("saved").replaceChildren("To repeat this run in your download folder: ", element("code", {}, command));
}

started.then(() => {
  Object.assign(byId("sliders"), { oninput: slide, onchange: () => { isDragging = false; } });
  listFaults(controls, schedule, settingTexts());
  byId("save").addEventListener("click", () => save().catch((error) => showProgress(`Not saved: ${error.message}`, "bad")));
  setView({});
});
