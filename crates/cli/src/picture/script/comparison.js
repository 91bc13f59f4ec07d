// The live page beside the run before the last change: both clusters at the same time, and the figures that differ.

function showChangedFigures() {
  const textOf = ({ report }, key) => (report.figures.find((figure) => figure.key === key)?.text ?? "–");
  const figures = run.report.figures.map(({ key, label, text }) => [label, textOf(before.run, key), text]);
  const changed = [["verdict", before.run.report.verdict, run.report.verdict], ...figures].filter(([, old, now]) => old !== now);
  const row = ([label, old = "", now = ""]) => element("tr", {}, [label, old, now].map((text) => element("td", {}, text)));
  byId("changed").tBodies[0].replaceChildren(...(changed.length > 0 ? changed : [["none of the main figures"]]).map(row));
  byId("changed").hidden = byId("compare").hidden = false;
  showBefore(byId("compare").ariaPressed === "true");
}

function showBefore(isShown) {
  [byId("compare").ariaPressed, byId("before").hidden] = [isShown, !isShown];
  setView({});
}

KEYS.s = () => before && showBefore(byId("before").hidden);

addEventListener("painted", ({ detail: { height, glow } }) => {
  if (byId("before").hidden) return;
  const scale = run.unit / before.run.unit, value = sameValueIn(before.run), [oldCaption, caption] = byId("maps").querySelectorAll("h3");
  paintCluster(new Canvas(byId("before").lastChild, height), before.seek(view.at * scale), { value, node: view.node, glow: glow * scale });
  const describe = (title, own, other, value) => [
    element("b", {}, [title, ...own.run.settings.filter((text) => !other.run.settings.includes(text)).slice(0, 1)].join(": ")),
    element("span", {}, summaryText(own, value)),
  ];
  oldCaption.replaceChildren(...describe(value === null ? "Before" : "Before (dashed line)", before, state, value));
  caption.replaceChildren(...describe("Now", state, before, view.value));
});
