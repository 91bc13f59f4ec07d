// Finds room for the labels of all drawings: moves them into their drawing, and hides those that would overlap. The more important label
// stays. crates/cli/src/picture/svg/fit.rs has the same rules for files.

const LABELS_BY_PRIORITY = [".large", ".title", ".tick", ".strong", ".bad", ".name", ":not(.quiet)", ".quiet"];
const NAME_SHIFTS = [0, 26, -13, 39, 52];

const overlaps = (one, other) =>
  one.left < other.right - 1 && other.left < one.right - 1 && one.top < other.bottom - 1 && other.top < one.bottom - 1;

// Returns the box of a shape in the window, without its stroke. In Firefox, getBoundingClientRect would add the halo of a text.
function measureShape(shape) {
  const { x, y, width, height } = shape.getBBox();
  const corner = new DOMPoint(x, y).matrixTransform(shape.getScreenCTM());
  return new DOMRect(corner.x, corner.y, width, height);
}

function fitLabels(drawing) {
  const frame = drawing.getBoundingClientRect(), taken = [];
  if (frame.width === 0) return;
  const texts = new Set(LABELS_BY_PRIORITY.flatMap((selector) => [...drawing.querySelectorAll(`text${selector}:not(.mark)`)]));
  for (const text of texts) text.removeAttribute("transform");
  // In the explanation of a failure each line has a place of its own, and none may be missing. A line that is too wide is squeezed.
  const keepsAll = drawing.closest("#failure") !== null;
  for (const text of keepsAll ? texts : []) {
    text.removeAttribute("textLength");
    if (text.getComputedTextLength() > frame.width - 4) text.setAttribute("textLength", frame.width - 4);
  }
  const dots = Array.from(drawing.querySelectorAll("circle, .mark, .limit"), measureShape);
  for (const [text, box] of Array.from(texts, (text) => [text, measureShape(text)])) {
    const isName = text.classList.contains("name"), dx = Math.max(frame.left - box.left, Math.min(frame.right - box.right, 0));
    const isFree = (box) => ![...taken, ...(isName ? dots : [])].some((other) => overlaps(box, other)) && !(isName && box.bottom > frame.bottom);
    const fitted = (isName ? NAME_SHIFTS : [0]).map((dy) => new DOMRect(box.x + dx, box.y + dy, box.width, box.height))
      .find((box) => keepsAll || isFree(box));
    const isShown = fitted && box.width <= frame.width + 1;
    text.setAttribute("visibility", isShown ? "visible" : "hidden");
    if (!isShown) continue;
    taken.push(fitted);
    text.setAttribute("transform", `translate(${dx} ${fitted.y - box.y})`);
  }
}

const fitAllLabels = () => document.querySelectorAll("svg.drawing").forEach(fitLabels);
fitAllLabels();
addEventListener("resize", fitAllLabels);
addEventListener("toggle", fitAllLabels, true);
