// Where the nodes are in the drawing of the cluster.

// Larger groups of nodes are blocks instead of circles.
const MAX_ON_CIRCLE = 40;
// Partitions with more sides do not move apart.
const MAX_SIDES = 8;
// In larger clusters, and between the tiers of a system, there is no room for a log line below each node.
const MAX_NODES_WITH_LINES = 7;

const showsLines = (run) => run.logs.at.length > 0 && run.present.length <= MAX_NODES_WITH_LINES && !(run.names && run.shape?.tree);
const isIn = (ranges, node) => ranges.some(([first, last]) => first <= node && node <= last);
const sideOf = (cut, node) => cut.groups.findIndex((ranges) => isIn(ranges, node));
const listAreas = (run) => run.areas.map(([name, ranges]) => ({ name, nodes: run.present.filter((node) => isIn(ranges, node)) }));
const isActive = (fault, at) => fault.from <= at && at < fault.until;

// Splits a box among areas by their numbers of nodes, always across its longer side.
function split(areas, box, use) {
  if (areas.length === 1) return use(areas[0], box);
  const size = (some) => some.reduce((sum, area) => sum + area.nodes.length, 0), all = size(areas), gap = 18;
  let first = 1;
  while (first < areas.length - 1 && size(areas.slice(0, first + 1)) <= all / 2) first++;
  const [start, length] = box.width >= box.height ? ["left", "width"] : ["top", "height"];
  const room = (box[length] - gap) * clamp(size(areas.slice(0, first)) / all, 0.15, 0.85);
  split(areas.slice(0, first), { ...box, [length]: room }, use);
  split(areas.slice(first), { ...box, [start]: box[start] + room + gap, [length]: box[length] - room - gap }, use);
}

// Returns the position of each node, their radius, the named areas, and whether links can be told apart.
const layoutOf = memoized((run, width, height) => {
  const areas = listAreas(run);
  const layout = { points: [], radius: 17, areas: areas.filter((area) => area.name !== ""), hasLinks: true };
  const margin = Math.min(width / 16, 40), box = { left: margin, top: margin, width: width - 2 * margin, height: height - 2 * margin };
  if (showsLines(run) && height >= 200) box.height -= 30;
  const inRows = (rows, { left, top, width, height }, isCentred) => {
    const longest = Math.max(...rows.map((row) => row.length)), across = width / longest, down = height / rows.length;
    layout.radius = Math.min(layout.radius, Math.min(across, down) * (rows.length * longest > 1000 ? 0.46 : 0.36));
    rows.forEach((nodes, row) => nodes.forEach((node, column) => {
      layout.points[node] = [left + (column + 0.5) * (isCentred ? width / nodes.length : across), top + (row + 0.5) * down];
    }));
  };
  const inBlock = (nodes, box) => {
    const size = Math.max(Math.round(Math.sqrt(nodes.length * box.width / box.height)), 1);
    layout.hasLinks = false;
    inRows(Array.from({ length: Math.ceil(nodes.length / size) }, (_, row) => nodes.slice(row * size, (row + 1) * size)), box, false);
  };
  const onCircle = (nodes, { left, top, width, height: room }) => {
    const inset = Math.min(14, height / 12), across = Math.min(width / 2, room * 0.9) - inset, down = room / 2 - inset;
    layout.radius = Math.min(layout.radius, 1.3 * (across + down) / nodes.length, Math.max(Math.min(across, down) / 3, 3));
    nodes.forEach((node, index) => {
      const angle = 2 * Math.PI * index / nodes.length, size = nodes.length === 1 ? 0 : 1;
      layout.points[node] = [left + width / 2 + size * across * Math.sin(angle), top + room / 2 - size * down * Math.cos(angle)];
    });
  };
  const { tree, grid } = run.shape ?? {}, gridWidth = Math.min(box.width, box.height * 2);
  if (tree) inRows(tree, box, true);
  else if (grid) inRows(grid, { ...box, left: (width - gridWidth) / 2, width: gridWidth }, false);
  else split(areas, box, ({ nodes }, box) => (nodes.length > MAX_ON_CIRCLE ? inBlock : onCircle)(nodes, box));
  return layout;
});

/**
 * Returns the groups of nodes that all these cuts treat alike. A group is not framed if its nodes keep all their links.
 * @param {number[]} members
 * @param {{ groups: number[][][] }[]} cuts
 */
function groupBySide(members, cuts) {
  const groups = Map.groupBy(members, (node) => cuts.map((cut) => sideOf(cut, node)).join());
  return Array.from(groups.values(), (nodes) => ({ nodes, isFramed: cuts.some((cut) => sideOf(cut, nodes[0]) >= 0) }));
}

// Returns the layout with the sides of partitions moved apart. `opennessOf` returns 0 for a healed partition and 1 for one that is fully open.
function partitionedLayout(run, { width, height }, opennessOf) {
  const layout = layoutOf(run, width, height);
  const partitions = run.faults.filter((fault) => fault.groups?.length > 1);
  const cuts = partitions.map((cut) => ({ groups: cut.groups, openness: opennessOf(cut) })).filter((cut) => cut.openness > 0);
  const sides = cuts.length > 0 ? groupBySide(run.present, cuts) : [];
  if (sides.length < 2 || sides.length > MAX_SIDES) return { ...layout, sides: [] };

  const openness = Math.max(...cuts.map((cut) => cut.openness));
  const padding = clamp(height / 30, 2, 20);
  const apart = separateSides(layout.points, sides.map((side) => side.nodes), 2 * layout.radius + 3 * padding, { width, height });
  const points = layout.points.map((point, node) => between(point, apart.points[node], openness));

  // Nodes shrink if they would overlap. For large clusters, an estimate saves comparing all pairs.
  const isDense = run.present.length > MAX_CIRCLES;
  const maxRadius = isDense ? layout.radius * apart.scale : 0.47 * findMinDistance(run.present.map((node) => apart.points[node]));
  const radius = layout.radius - Math.max(layout.radius - maxRadius, 0) * openness;

  // A region that the partition divides is drawn once on each side.
  const areas = layout.areas.flatMap(({ name, nodes }) => groupBySide(nodes, cuts).map((part) => ({ name, nodes: part.nodes })));
  return { ...layout, points, radius, areas, sides: sides.filter((side) => side.isFramed), openness, padding };
}
