// The live page beside the run before the last change: both clusters at the same time, and the figures that differ.

const MAIN_FIGURES = ["lost", "false_alarms", "time_to_all_p50_ns", "time_to_all_max_ns", "first_detection_p50_ns", "all_know_max_ns",
  "msgs_per_value", "msgs_per_node_s", "bytes_per_value", "availability", "msgs_per_op"];
const captions = [element("h3"), element("h3", { hidden: "" })], beforeMap = element("canvas", { role: "img", "aria-label": "The cluster before" });

function showChangedFigures() {
  const textOf = ({ report }, key) => report.figures[key]?.text ?? "–";
  const keys = MAIN_FIGURES.filter((key) => key in run.report.figures);
  const figures = keys.map((key) => [run.report.figures[key].label, textOf(before.run, key), textOf(run, key)]);
  const changed = [["verdict", before.run.report.verdict, run.report.verdict], ...figures].filter(([, old, now]) => old !== now);
  const row = ([label, old = "", now = ""]) => element("tr", {},
    element("td", {}, label), element("td", { class: "number" }, old), element("td", { class: "number" }, element("b", {}, now)));
  byId("changed").tBodies[0].replaceChildren(...(changed.length > 0 ? changed : [["none of the main figures"]]).map(row));
  byId("changed").hidden = byId("compare").hidden = false;
  showBefore(byId("compare").ariaPressed === "true");
}

function showBefore(isShown) {
  if (!before) return;
  byId("compare").ariaPressed = isShown;
  byId("before").hidden = captions[1].hidden = !isShown;
  paintSoon();
}

function paintBefore({ detail: { height, glow } }) {
  if (byId("before").hidden) return;
  const old = before.run, scale = run.unit / old.unit, at = view.at * scale, index = old.labels.indexOf(run.labels[view.value]);
  const value = index < 0 ? null : index, canvas = new Canvas(beforeMap, height), waiting = waitingNodes(old, at);
  paintCluster(canvas, old, before.seek(at), positions(old, canvas, at), { value, node: view.node, waiting, glow: glow * scale });
  const caption = (title, own, other, value) => [
    [title, ...own.run.settings.filter((text) => !other.run.settings.includes(text)).slice(0, 1)].join(": "),
    element("span", {}, summaryText(own, value)),
  ];
  captions[0].replaceChildren(...caption(value === null ? "Before" : "Before (dashed line)", before, state, value));
  captions[1].replaceChildren(...caption("Now", state, before, view.value));
}

byId("map").before(captions[1]);
byId("maps").prepend(element("div", { id: "before", hidden: "" }, captions[0], beforeMap));
KEYS.s = () => showBefore(byId("before").hidden);
byId("compare").addEventListener("click", KEYS.s);
addEventListener("painted", paintBefore);
