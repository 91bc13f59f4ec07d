//! The profile "maelstrom" compared with every row that was measured with Maelstrom. Nothing is fitted.

use std::fmt::Write as _;

use rumormill::run::{Summary, of, read};
use rumormill::workload::{Metric, Verdict};
use rumormill_protocols::flood::Flood;

use super::{Generated, Scale, committed, section, seeded_runs};

const SEEDS: u64 = 20;

/// Somebody's figures: messages per operation, and stable latencies in milliseconds at 0.5, 0.95, 0.99 and 1.
#[derive(Clone, Copy)]
struct Theirs {
    msgs_per_op: Option<f64>,
    latencies: [f64; 4],
}

/// How far our figures may be from theirs.
#[derive(Clone, Copy)]
struct Goal {
    msgs_per_op: Option<Within>,
    body: Within,
    most: Within,
}

#[derive(Clone, Copy)]
enum Within {
    Percent(f64),
    Millis(f64),
    /// Whichever is more.
    Either(f64, f64),
    /// Theirs lies between the least and the greatest of our seeds.
    Seeds,
}

#[derive(Clone, Copy)]
struct Row {
    name: &'static str,
    nodes: u32,
    topology: &'static str,
    latency: &'static str,
    workers: &'static str,
    flood: &'static str,
    theirs: Theirs,
    goal: Goal,
}

/// Our figures, one for each seed.
struct Ours {
    msgs_per_op: Vec<f64>,
    latencies: [Vec<f64>; 4],
}

const TENTH: &str = r#"{ "constant": "100ms" }"#;
const HUNDREDTH: &str = r#"{ "constant": "10ms" }"#;

/// The tutorial of Maelstrom (its doc/03-broadcast, of 2021): a blind flood, workers drawn at random.
fn tutorial() -> Vec<Row> {
    use Within::{Millis, Percent, Seeds};
    let row = |name, topology, latency, msgs_per_op: Option<f64>, latencies, body, most| Row {
        name,
        nodes: 25,
        topology,
        latency,
        workers: "random",
        flood: r#"{ "retry": null }"#,
        theirs: Theirs { msgs_per_op, latencies },
        goal: Goal { msgs_per_op: msgs_per_op.map(|_| Percent(3.0)), body, most },
    };

    let exponential = r#"{ "exponential": { "mean": "100ms" } }"#;
    vec![
        row(
            "line, 10",
            "line",
            HUNDREDTH,
            Some(12.0),
            [86.0, 170.0, 193.0, 224.0],
            Millis(15.0),
            Millis(15.0),
        ),
        row("grid, 10", "grid", HUNDREDTH, Some(27.8), [11.0, 42.0, 56.0, 72.0], Millis(5.0), Millis(5.0)),
        row("grid, 100", "grid", TENTH, None, [452.0, 656.0, 748.0, 791.0], Percent(6.0), Percent(3.0)),
        row(
            "grid, 100 exponential",
            "grid",
            exponential,
            None,
            [229.0, 431.0, 520.0, 630.0],
            Percent(10.0),
            Seeds,
        ),
        row(
            "tree4, 100",
            "tree4",
            TENTH,
            Some(12.0),
            [386.0, 489.0, 498.0, 505.0],
            Percent(6.0),
            Percent(3.0),
        ),
        row("total, 100", "total", TENTH, Some(290.6), [77.0, 95.0, 96.0, 97.0], Millis(12.0), Millis(12.0)),
    ]
}

/// What was measured on today's Maelstrom: acknowledged, resent after 1 s, values gathered before they are
/// sent.
fn today() -> Vec<Row> {
    use Within::{Either, Percent};
    let row = |name, flood, msgs_per_op: Option<f64>, latencies| {
        let gathers = msgs_per_op.is_some();
        let at_once = Either(5.0, 10.0);
        Row {
            name,
            nodes: 25,
            topology: "grid",
            latency: TENTH,
            workers: "rotating",
            flood,
            theirs: Theirs { msgs_per_op, latencies },
            goal: Goal {
                msgs_per_op: msgs_per_op.map(|_| Percent(5.0)),
                body: if gathers { Percent(5.0) } else { at_once },
                most: if gathers { Percent(10.0) } else { at_once },
            },
        }
    };

    vec![
        row("grid, T = 0", "{}", None, [456.0, 687.0, 773.0, 804.0]),
        row("tree4, T = 0", r#"{ "overlay": { "tree": 4 } }"#, None, [355.0, 481.0, 498.0, 505.0]),
        row(
            "star, all T = 150 ms",
            r#"{ "overlay": "star", "batch": "150ms" }"#,
            Some(3.85),
            [371.0, 396.0, 398.0, 401.0],
        ),
        row(
            "star, all T = 300 ms",
            r#"{ "overlay": "star", "batch": "300ms" }"#,
            Some(2.13),
            [487.0, 691.0, 757.0, 788.0],
        ),
        row(
            "star, all T = 500 ms",
            r#"{ "overlay": "star", "batch": "500ms" }"#,
            Some(1.43),
            [708.0, 1062.0, 1096.0, 1134.0],
        ),
        row(HUB_380, HUB_380_FLOOD, Some(2.15), [262.0, 464.0, 479.0, 574.0]),
        row(
            "star, only the hub T = 1500 ms",
            r#"{ "overlay": "star", "hub_batch": "1500ms" }"#,
            Some(1.27),
            [849.0, 1514.0, 1583.0, 1599.0],
        ),
        row(
            "tree4, all T = 100 ms",
            r#"{ "overlay": { "tree": 4 }, "batch": "100ms" }"#,
            Some(4.90),
            [687.0, 899.0, 950.0, 975.0],
        ),
        row(
            "tree4, all T = 200 ms",
            r#"{ "overlay": { "tree": 4 }, "batch": "200ms" }"#,
            Some(2.99),
            [984.0, 1322.0, 1376.0, 1398.0],
        ),
    ]
}

const HUB_380: &str = "star, only the hub T = 380 ms";
const HUB_380_FLOOD: &str = r#"{ "overlay": "star", "hub_batch": "380ms" }"#;

impl Row {
    fn ours(&self, profile: &str, scale: Scale) -> Ours {
        let mut ours = Ours { msgs_per_op: Vec::new(), latencies: [const { Vec::new() }; 4] };
        for seed in 0..scale.seeds(SEEDS) {
            let summary = self.run(profile, seed);
            assert_eq!(summary.verdict, Verdict::Pass, "{} seed {seed}: {:?}", self.name, summary.problems);
            let Some(Metric::Number(msgs_per_op)) = summary.metric("msgs_per_op") else {
                unreachable!("every run has messages per operation")
            };

            ours.msgs_per_op.push(msgs_per_op);
            for (latencies, at) in ours.latencies.iter_mut().zip(["p50", "p95", "p99", "max"]) {
                let Some(Metric::Span(span)) = summary.metric(&format!("stable_latency_{at}")) else {
                    unreachable!("values were stable")
                };
                latencies.push(span.as_millis() as f64);
            }
        }
        ours
    }

    fn run(&self, profile: &str, seed: u64) -> Summary {
        let Row { nodes, topology, latency, workers, flood, .. } = self;
        let text = format!(
            r#"{{ "name": "fidelity", "seed": {seed}, "nodes": {nodes}, "protocol": {{ "flood": {flood} }},
                  "topology": "{topology}", "network": {{ "latency": {latency} }}, "profile": "{profile}",
                  "workload": {{ "broadcast": {{ "rate": 100, "time_limit": "20s", "workers": "{workers}" }} }} }}"#
        );
        let flood = of::<Flood>();
        flood.run(&read(flood, "a row", &text).expect("it is a scenario"), None, None)
    }
}

impl Within {
    fn holds(self, theirs: f64, ours: &[f64]) -> bool {
        let off = (mean(ours) - theirs).abs();
        match self {
            Within::Percent(percent) => off <= theirs * percent / 100.0,
            Within::Millis(millis) => off <= millis,
            Within::Either(percent, millis) => off <= (theirs * percent / 100.0).max(millis),
            Within::Seeds => {
                let (least, most) = ends(ours);
                (least..=most).contains(&theirs)
            }
        }
    }

    fn told(self) -> String {
        match self {
            Within::Percent(percent) => format!("{percent} %"),
            Within::Millis(millis) => format!("{millis} ms"),
            Within::Either(percent, millis) => format!("{percent} % or {millis} ms"),
            Within::Seeds => "among the seeds".to_owned(),
        }
    }
}

fn mean(figures: &[f64]) -> f64 {
    figures.iter().sum::<f64>() / figures.len() as f64
}

fn ends(figures: &[f64]) -> (f64, f64) {
    let order = |least: bool| move |a: f64, b: &f64| if least { a.min(*b) } else { a.max(*b) };
    (figures.iter().fold(f64::MAX, order(true)), figures.iter().fold(f64::MIN, order(false)))
}

/// Writes a row and gives the number of goals it misses.
fn told(row: &Row, ours: &Ours, page: &mut String) -> u32 {
    let Row { name, theirs, goal, .. } = row;
    let mut missed = Vec::new();
    if let (Some(theirs), Some(within)) = (theirs.msgs_per_op, goal.msgs_per_op)
        && !within.holds(theirs, &ours.msgs_per_op)
    {
        missed.push("msgs-per-op");
    }

    for (at, what) in ["0.5", "0.95", "0.99", "1"].into_iter().enumerate() {
        let within = if at == 3 { goal.most } else { goal.body };
        if !within.holds(theirs.latencies[at], &ours.latencies[at]) {
            missed.push(what);
        }
    }

    let (least, most) = ends(&ours.latencies[3]);
    _ = writeln!(
        page,
        "| {name} | {} | {:.2} | {} | {} | {least:.0} to {most:.0} | {}, {}, {} | {} |",
        theirs.msgs_per_op.map_or("-".to_owned(), |number| format!("{number:.2}")),
        mean(&ours.msgs_per_op),
        format_latencies(&theirs.latencies),
        format_latencies(&ours.latencies.each_ref().map(|latencies| mean(latencies))),
        goal.msgs_per_op.map_or("-".to_owned(), Within::told),
        goal.body.told(),
        goal.most.told(),
        if missed.is_empty() { "met".to_owned() } else { format!("MISSED: {}", missed.join(", ")) },
    );
    missed.len() as u32
}

fn table(rows: &[Row], scale: Scale, page: &mut String) -> u32 {
    page.push_str(
        "| row | msgs-per-op: theirs | ours | 0.5 / 0.95 / 0.99 / 1 ms: theirs | ours | our seeds' maxima \
         | goals: msgs-per-op, to 0.99, 1 | |\n|---|---|---|---|---|---|---|---|\n",
    );
    rows.iter().map(|row| told(row, &row.ours("maelstrom", scale), page)).sum()
}

/// The stable latencies of the tutorial's first five rows, in two runs of Maelstrom 0.2.5.
const REPEATED_TUTORIAL: [[[f64; 4]; 2]; 5] = [
    [[96.0, 170.0, 206.0, 221.0], [102.0, 183.0, 208.0, 261.0]],
    [[2.0, 44.0, 54.0, 64.0], [2.0, 41.0, 54.0, 62.0]],
    [[462.0, 684.0, 765.0, 799.0], [449.0, 675.0, 735.0, 789.0]],
    [[225.0, 436.0, 571.0, 835.0], [223.0, 431.0, 526.0, 640.0]],
    [[358.0, 488.0, 499.0, 504.0], [351.0, 477.0, 495.0, 501.0]],
];

/// Writes the measured points for which no goal was set.
fn write_points_without_goals(scale: Scale, page: &mut String) {
    page.push_str(
        "\n### Points without a goal\n\n\
         The blind flood again, in two runs of Maelstrom 0.2.5, whose clients take turns:\n\n\
         | row | 0.5 / 0.95 / 0.99 / 1 ms: first run | second run | ours | ours minus the mean of both |\n|---|---|---|---|---|\n",
    );

    for (row, [first, second]) in tutorial().into_iter().zip(REPEATED_TUTORIAL) {
        let row = Row { workers: "rotating", ..row };
        let ours = row.ours("maelstrom", scale).latencies.map(|latencies| mean(&latencies));
        let difference = std::array::from_fn(|at| ours[at] - first[at].midpoint(second[at]));
        let cells = [first, second, ours, difference].map(|latencies| format_latencies(&latencies));
        _ = writeln!(page, "| {} | {} |", row.name, cells.join(" | "));
    }

    page.push_str("\nThe other points of the tutorial:\n\n| point | theirs | ours |\n|---|---|---|\n");
    let rows = tutorial();
    let line = rows[0];
    let grid = rows[1];
    let figure = |row: Row, name| {
        let summaries: Vec<Summary> =
            (0..scale.seeds(SEEDS)).map(|seed| row.run("maelstrom", seed)).collect();
        seeded_runs::mean(&summaries, name)
    };

    let slow_grid = Row { latency: r#"{ "constant": "1s" }"#, ..grid };
    let small_grid = Row { nodes: 5, latency: r#"{ "constant": "0s" }"#, ..grid };
    let least = rows.iter().map(|row| 1e3 * figure(*row, "stable_latency_p0")).collect::<Vec<_>>();
    for (point, theirs, ours) in [
        ("grid of 5 nodes, 0: msgs-per-op", "2.94", figure(small_grid, "msgs_per_op")),
        ("line, 10: stale values, %", "95.5", 100.0 * figure(line, "stale") / figure(line, "attempts")),
        ("grid, 1000: median, s", "about 5.5", figure(slow_grid, "stable_latency_p50")),
        ("least latency, in the row where it is greatest, ms", "0", ends(&least).1),
    ] {
        _ = writeln!(page, "| {point} | {theirs} | {ours:.2} |");
    }

    page.push_str(
        "\nWe have not compared the tutorial's runs with partitions, nor its first flood, which also \
         sends each value back to its sender.\n",
    );
}

fn format_latencies(millis: &[f64]) -> String {
    millis.iter().map(|millis| (millis.round() as i64).to_string()).collect::<Vec<_>>().join(" / ")
}

pub(super) fn generate(scale: Scale) -> Generated {
    let mut page = format!(
        "## Compared with Maelstrom\n\n\
         Clients send 100 requests a second to 25 nodes for 20 s. Each of our figures is the mean of \
         {SEEDS} seeds. Nothing was fitted.\n\
         A latency is the time until every read shows a value. The tables give its median (0.5), two \
         high quantiles, and its maximum (1). The column \"goals\" says how far our messages, quantiles \
         and maximum may be from Maelstrom's. A row such as \"line, 10\" names the topology and the \
         latency of a message in milliseconds.\n\n\
         ### A blind flood: Maelstrom's tutorial (2021)\n\n\
         A node sends each new value to all its neighbours except the one that it came from. The client for \
         each request is chosen at random, as\n\
         Maelstrom did then.\n\n"
    );

    let mut missed = table(&tutorial(), scale, &mut page);
    page.push_str(
        "\n### An acknowledged flood: Maelstrom 0.2.5\n\n\
         Messages are acknowledged, and sent again after 1 s. Nodes collect new values for the time T before they send them.\n\
         The latency is 100 ms, and clients take turns as in that version. At T = 0 the number of messages depends on how\n\
         fast a process answers, so it is left out.\n\n",
    );

    let rows = today();
    missed += table(&rows, scale, &mut page);
    if let Some(row) = rows.iter().find(|row| row.name == HUB_380) {
        let median = |profile| mean(&row.ours(profile, scale).latencies[0]);
        let ideal = median("ideal");
        let maelstrom = median("maelstrom");
        let more = 100.0 * (ideal / maelstrom - 1.0);
        missed += u32::from(more < 25.0);
        _ = writeln!(
            page,
            "\nThe choice of the profile matters. For the row \"{HUB_380}\", the median in the \
             profile \"ideal\" is {ideal:.0} ms, {more:.0} % above \
             that of \"maelstrom\" (goal: at least 25 %, {}).",
            if more >= 25.0 { "met" } else { "MISSED" }
        );
    }

    write_points_without_goals(scale, &mut page);
    let page = section::replace(&committed("xtask/results/fidelity.md"), "fidelity", &page);
    Generated { missed_goals: missed as usize, ..Generated::new("xtask/results/fidelity.md", page) }
}
