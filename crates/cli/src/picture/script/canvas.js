// A canvas with the few shapes of which the drawings consist. Points are pairs of pixels.

// Returns a path of lines, each through a list of points.
function pathOf(lines) {
  const path = new Path2D();
  for (const points of lines) points.forEach(([x, y], index) => (index === 0 ? path.moveTo(x, y) : path.lineTo(x, y)));
  return path;
}

class Canvas {
  // Fits a canvas to the width of its parent, at the resolution of the screen. Setting its size also clears it.
  constructor(canvas, height, width = canvas.parentElement.clientWidth) {
    Object.assign(canvas, { width: Math.round(width * devicePixelRatio), height: Math.round(height * devicePixelRatio) });
    canvas.style.height = `${height}px`;
    Object.assign(this, { width, height, context: canvas.getContext("2d") });
    this.context.scale(devicePixelRatio, devicePixelRatio);
  }

  // Returns the context, ready to draw in a style.
  pen(colour, { width = 1, alpha = 1, dash = [] } = {}) {
    this.context.setLineDash(dash);
    return Object.assign(this.context, { strokeStyle: colour, fillStyle: colour, lineWidth: width, globalAlpha: alpha, lineJoin: "round" });
  }

  lines(lines, colour, style) {
    this.pen(colour, style).stroke(pathOf(lines));
  }

  box(left, top, width, height, colour, alpha) {
    this.pen(colour, { alpha }).fillRect(left, top, width, height);
  }

  // Draws a circle that is filled from below up to a share. With a `width`, it draws the outline instead.
  circle([x, y], radius, colour, { share = 1, ...style } = {}) {
    const path = new Path2D(), angle = Math.asin(clamp(1 - 2 * share, -1, 1));
    path.arc(x, y, radius, angle, Math.PI - angle);
    if (style.width) this.pen(colour, style).stroke(path); else this.pen(colour, style).fill(path);
  }

  // Marks the end of a message that did not arrive: a cross if the network lost it, otherwise a block. So nobody needs the colours.
  dropMark([x, y], size, colour, isLost, alpha) {
    if (!isLost) return this.box(x - size * 0.8, y - size * 0.8, size * 1.6, size * 1.6, colour, alpha);
    this.lines([[[x - size, y - size], [x + size, y + size]], [[x - size, y + size], [x + size, y - size]]], colour, { width: 1.5, alpha });
  }

  // Returns the width of the text.
  text(text, x, y, colour, { align = "left", font = "11px", halo = null } = {}) {
    Object.assign(this.context, { font: `${font} system-ui, sans-serif`, textAlign: align });
    if (halo) this.pen(halo, { width: 3 }).strokeText(text, x, y);
    this.pen(colour).fillText(text, x, y);
    return this.context.measureText(text).width;
  }

  // Draws a text that is centred on a point as far as the edges allow. It is wrapped, and cut short after `maxLines`.
  label(text, [x, y], colour, { maxWidth, maxLines = 1, font = "11px" }) {
    this.context.font = `${font} system-ui, sans-serif`;
    const widthOf = (line) => this.context.measureText(line).width, lines = [""];
    for (const word of text.match(/\S{1,12}\s*/gu) ?? []) {
      if (widthOf(`${lines.at(-1)}${word.trimEnd()}…`) <= maxWidth) lines[lines.length - 1] += word; else lines.push(word);
    }
    const shown = lines.slice(0, maxLines).map((line, index) => line.trimEnd() + (index === maxLines - 1 && lines[maxLines] ? "…" : ""));
    const half = Math.max(...shown.map(widthOf)) / 2 + 6, middle = clamp(x, half, this.width - half);
    shown.forEach((line, index) => this.text(line, middle, y + 13 * index, colour, { align: "center", font, halo: colours.paper }));
  }

  // Marks a failure with a ring and a cross, so that nobody needs the colour.
  failureMark([x, y], radius, colour) {
    const badge = [x + radius * 0.8 + 3, y - radius * 0.8 - 3];
    this.circle([x, y], radius, colour, { width: 3 });
    this.circle(badge, 7, colour);
    this.dropMark(badge, 3, colours.paper, true);
  }

  // Cuts off all later shapes at both sides.
  clip(left, right) {
    this.context.save();
    this.context.clip(pathOf([[[left, 0], [right, 0], [right, this.height], [left, this.height]]]));
  }

  unclip() {
    this.context.restore();
  }
}
