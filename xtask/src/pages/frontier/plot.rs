//! The plot: messages for each operation against the median, drawn from the records of the CSV file.

use std::fmt::Write as _;

use rumormill_cli::picture::Scale;
use rumormill_cli::picture::svg::{Anchor, Drawing, WIDTH};

use super::cells::{Family, SIZES};
use super::challenge::CHALLENGES;
use super::records::Record;

/// A panel's height in pixels, and where what it shows begins and ends.
const HEIGHT: u32 = 230;
const LEFT: u32 = 600;
const RIGHT: u32 = 8_400;
/// Milliseconds at the right end, and messages at the bottom and the top.
const LATEST: f64 = 2_500.0;
const FEWEST: f64 = 0.1;
const MOST: f64 = 10_000.0;

fn class(family: Family) -> &'static str {
    match family {
        Family::Gossip => "fourth",
        Family::Star => "first",
        Family::Tree => "second",
        Family::Relay => "third",
    }
}

fn x(millis: f64) -> u32 {
    assert!(millis <= LATEST, "a median of {millis} ms is beyond the plot");
    LEFT + (f64::from(RIGHT - LEFT) * millis / LATEST) as u32
}

fn y(messages: f64) -> u32 {
    assert!((FEWEST..=MOST).contains(&messages), "{messages} messages are beyond the plot");
    HEIGHT - Scale::log(FEWEST, MOST).position(messages, HEIGHT)
}

/// The lines of a panel, and what they stand for.
fn axes(drawing: &mut Drawing, top: u32) {
    let mut grid = String::new();
    for messages in Scale::log(FEWEST, MOST).ticks() {
        _ = write!(grid, "M{LEFT} {}H{RIGHT}", y(messages));
        drawing.text(LEFT - 80, top + y(messages) + 4, Anchor::End, "quiet", &messages.to_string());
    }

    for step in 0..=5 {
        let millis = LATEST * f64::from(step) / 5.0;
        _ = write!(grid, "M{} 0v{HEIGHT}", x(millis));
        drawing.text(x(millis), top + HEIGHT + 14, Anchor::Middle, "quiet", &format!("{millis} ms"));
    }

    drawing.paths(top, HEIGHT, &[("grid", &grid)]);
}

/// The corners below which the challenges are met, and the best that others reported.
fn challenges(drawing: &mut Drawing, top: u32) {
    for challenge in &CHALLENGES {
        let right = x(challenge.median);
        let above = y(challenge.msgs_per_op);
        drawing.paths(top, HEIGHT, &[("divide", &format!("M{LEFT} {above}H{right}V{HEIGHT}"))]);
        drawing.text(right - 40, top + HEIGHT - 5, Anchor::End, "bad", challenge.name);
        let others = challenge.others.iter().map(|others| format!("M{LEFT} {}H{right}", y(*others)));
        drawing.paths(top, HEIGHT, &[("axis", &others.collect::<String>())]);
    }
}

/// Returns the records of a family that a panel shows.
fn points(records: &[Record], nodes: u32, family: Family) -> Vec<&Record> {
    records
        .iter()
        .filter(|record| record.is_shown_for(nodes) && record.experiment.row.family == family)
        .collect()
}

/// Draws a family, and says where its line ends, and what stands there.
fn family(
    drawing: &mut Drawing,
    top: u32,
    records: &[Record],
    nodes: u32,
    family: Family,
) -> Option<(u32, u32, String)> {
    let mut path = String::new();
    let mut dots = String::new();
    let points = points(records, nodes, family);
    for (place, point) in points.iter().enumerate() {
        let x = x(point.median_ms.mean);
        let y = y(point.msgs_per_op.mean);
        _ = write!(path, "{}{x} {y}", if place == 0 { 'M' } else { 'L' });
        _ = write!(dots, "M{x} {y}h0");
    }

    let line = class(family);
    let dot = format!("{} dots", class(family));
    drawing.paths(top, HEIGHT, &[(line, &path), (&dot, &dots)]);
    let last = points.last()?;

    // A line that leaves its end to the right has its name above it.
    let goes_right =
        points.iter().rev().nth(1).is_some_and(|before| before.median_ms.mean > last.median_ms.mean);
    let up = if goes_right { 12 } else { 0 };
    Some((y(last.msgs_per_op.mean).saturating_sub(up), x(last.median_ms.mean), last.experiment.row.name()))
}

/// Names at the ends of lines, from the top, so that none stands on another.
fn names(drawing: &mut Drawing, top: u32, mut names: Vec<(u32, u32, String)>) {
    names.sort_unstable();
    let mut free = 0;
    for (y, x, name) in names {
        let base = free.max(y + 4);
        drawing.text(x + 70, top + base, Anchor::Start, "", &name);
        free = base + 12;
    }
}

/// The protocol that sends the fewest messages at a median of at most a second, if it is the same one in all
/// sizes.
fn answer(records: &[Record]) -> String {
    let best = SIZES.map(|size| {
        let quick = records
            .iter()
            .filter(|record| record.is_shown_for(size.nodes) && record.median_ms.mean <= 1_000.0);
        let least = quick.min_by(|one, other| one.msgs_per_op.mean.total_cmp(&other.msgs_per_op.mean));
        least.map(|record| record.experiment.row.family.title())
    });
    match best[0].filter(|_| best.iter().all(|other| *other == best[0])) {
        Some(name) => format!(
            "Within a second, {name} spreads values with the fewest messages, in clusters of every size."
        ),
        None => "No protocol needs the fewest messages in clusters of every size.".to_owned(),
    }
}

/// Returns the plot as SVG.
pub fn svg(records: &[Record]) -> String {
    let mut drawing = Drawing::default();
    let answer = answer(records);
    drawing.paragraph("large", &answer, 90);
    let others = CHALLENGES.iter().map(|challenge| {
        let best: Vec<String> = challenge.others.iter().map(f64::to_string).collect();
        format!("{} {}", challenge.name, best.join(" and "))
    });
    let others = others.collect::<Vec<_>>().join(", ");
    let about = format!(
        "Up: messages for each operation (logarithmic). Right: median time until reads show a value for good. Each dot is a setting of a \
         protocol, and the last one has a name. Dashed: the limits of the broadcast challenges 3d and 3e. Grey: the fewest messages that others \
         reported for them ({others})."
    );
    drawing.paragraph("quiet", &about, 130);

    for size in SIZES {
        drawing.add_space(22);
        drawing.text(0, drawing.height(), Anchor::Start, "strong", &format!("{} nodes", size.nodes));
        let top = drawing.height() + 4;
        axes(&mut drawing, top);

        // The limits are for so many nodes.
        if size.nodes == 25 {
            challenges(&mut drawing, top);
        }

        let ends = Family::ALL
            .into_iter()
            .filter_map(|it| family(&mut drawing, top, records, size.nodes, it))
            .collect();
        names(&mut drawing, top, ends);
    }

    const { assert!(RIGHT < WIDTH, "there is room for names") };
    drawing.file(860, &answer)
}
