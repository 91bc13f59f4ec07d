// The live page beside the run before the last change: both clusters at the same time, and the figures that differ.

const captions = [element("h3"), element("h3", { hidden: "" })], beforeMap = element("canvas", { role: "img", "aria-label": "The cluster before" });

function showChangedFigures() {
  const textOf = ({ report }, key) => (report.figures.find((figure) => figure.key === key)?.text ?? "–");
  const figures = run.report.figures.map(({ key, label, text }) => [label, textOf(before.run, key), text]);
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
  captions[0].replaceChildren(...caption(value === null ? "Before" : "Before (dashed in the chart below)", before, state, value));
  captions[1].replaceChildren(...caption("Now", state, before, view.value));
}

byId("map").before(captions[1]);
byId("maps").prepend(element("div", { id: "before", hidden: "" }, captions[0], beforeMap));
KEYS.s = () => showBefore(byId("before").hidden);
byId("compare").addEventListener("click", KEYS.s);
addEventListener("painted", paintBefore);
