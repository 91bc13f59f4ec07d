// Keeps the view in the address, so that a link shows others the same.

function saveAddress() {
  const { from, until, at, value, node, operation, kind, order } = view, time = (at) => +(at * run.unit / 1e9).toFixed(9), parts = [
    (from > 0 || until < run.end) && `from=${time(from)}&to=${time(until)}`,
    value !== null && `value=${encodeURIComponent(run.values.label[value])}`, node !== null && `node=n${node}`,
    kind !== null && `kind=${encodeURIComponent(run.kinds[kind])}`, `at=${time(at)}`, order !== "fault" && `order=${order}`,
    view.isStretched && "stretched", operation !== null && `request=${operation}`,
  ];
  history.replaceState(null, "", `#${parts.filter(Boolean).join("&")}`);
}

// Shows the view of an address. After a click on a link, `saveAddress` may already have overwritten `location`.
function loadAddress({ newURL = location.href } = {}) {
  const address = new URLSearchParams(new URL(newURL).hash.slice(1).replaceAll("+", "%2B"));
  const time = (key) => (Number.isFinite(parseFloat(address.get(key))) ? Math.round(parseFloat(address.get(key)) * 1e9) / run.unit : null);
  const value = indexOrNull(run.values.label, address.get("value")), kind = indexOrNull(run.kinds, address.get("kind"));
  const node = run.present.find((node) => `n${node}` === address.get("node")) ?? null;
  const order = ["name", "topology", "arrival"].find((order) => order === address.get("order")) ?? "fault";
  const from = time("from") ?? 0, until = time("to") ?? run.end, at = time("at") ?? clamp(worstTime(value) ?? from, from, until);
  const operation = /^\d+$/.test(address.get("request")) && address.get("request") < run.operations.at.length ? +address.get("request") : null;
  setView({ value, node, operation, kind, order, from, until, at, isStretched: address.has("stretched") });
}
