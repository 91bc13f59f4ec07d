//! Rumour mongering compared with the tables of Demers et al. (1987), and Serf's curve compared with trials.
//! Nothing is fitted.

use std::fmt::Write as _;
use std::num::NonZeroU16;

use rumormill::ratio::Chance;
use rumormill_epidemic::estimate::Estimate;
use rumormill_epidemic::rumor::{Direction, Interest, Mongering, Removal};
use rumormill_epidemic::{Mode, Setting, monte_carlo};

use super::{Generated, PUBLISHED_FIGURES, Scale};

const SITES: u32 = 1_000;
const TRIALS: u64 = 10_000;
/// Where hardly a site is missed it takes more trials to see how many.
const RARE: u64 = 100_000;

struct Table {
    name: &'static str,
    direction: Direction,
    interest: Interest,
    removal: Removal,
    /// For k = 1, 2, ...: s, m and t_last as printed.
    rows: &'static [[&'static str; 3]],
}

const TABLES: [Table; 3] = [
    Table {
        name: "Push, feedback, counter",
        direction: Direction::Push,
        interest: Interest::Feedback,
        removal: Removal::Counter,
        rows: &[
            ["0.18", "1.7", "16.8"],
            ["0.037", "3.3", "16.9"],
            ["0.011", "4.5", "17.4"],
            ["0.0036", "5.6", "17.5"],
            ["0.0012", "6.7", "17.7"],
        ],
    },
    Table {
        name: "Push, blind, coin",
        direction: Direction::Push,
        interest: Interest::Blind,
        removal: Removal::Coin,
        rows: &[
            ["0.96", "0.04", "38"],
            ["0.20", "1.6", "33"],
            ["0.060", "2.8", "32"],
            ["0.021", "3.9", "32"],
            ["0.008", "4.9", "32"],
        ],
    },
    Table {
        name: "Pull, feedback, counter",
        direction: Direction::Pull,
        interest: Interest::Feedback,
        removal: Removal::Counter,
        rows: &[["0.031", "2.7", "17.6"], ["0.00058", "4.5", "15.4"], ["0.000004", "6.1", "14.0"]],
    },
];

/// A figure of ours, compared with a printed one.
struct Held {
    /// Ours, and its standard error.
    ours: String,
    /// How far off, beyond the rounding of the print, in standard errors of a mean of a hundred trials.
    off: f64,
}

fn held(printed: &str, ours: Estimate, trials: u64) -> Held {
    let theirs: f64 = printed.parse().expect("a number");
    let decimals = printed.split_once('.').map_or(0, |(_, decimals)| decimals.len());
    let rounding = 0.5 / libm::pow(10.0, decimals as f64);
    let error = ours.standard_error.expect("there are many trials");
    let of_a_hundred = error * (trials as f64 / 100.0).sqrt();

    // As many digits as let two of the error be seen.
    let digits = (1.0 - libm::floor(libm::log10(error))).clamp(0.0, 12.0) as usize;
    Held {
        ours: format!("{:.digits$} ± {error:.digits$}", ours.mean),
        off: ((ours.mean - theirs).abs() - rounding).max(0.0) / of_a_hundred,
    }
}

/// Writes a table and gives the number of figures that are too far off.
fn tell(table: &Table, scale: Scale, page: &mut String) -> usize {
    let Table { name, direction, interest, removal, rows } = *table;
    _ = writeln!(page, "\n### {name}\n");
    _ = writeln!(page, "| k | s: paper | ours | off | m: paper | ours | off | t_last: paper | ours | off |");
    _ = writeln!(page, "|---|---|---|---|---|---|---|---|---|---|");

    let mut missed = 0;
    for (k, printed) in (1..).zip(rows) {
        let k = NonZeroU16::new(k).expect("it begins at 1");
        let trials = scale.choose(if printed[0] == "0.000004" { RARE } else { TRIALS }, 20);
        let mongering = Mongering { sites: SITES, direction, interest, removal, k };
        let ours = mongering.trials(trials, 1987).expect("there are trials");
        _ = write!(page, "| {k} |");

        for (printed, ours) in printed.iter().zip([ours.residue, ours.traffic, ours.last]) {
            let Held { ours, off } = held(printed, ours, trials);
            let mark = if off > 3.0 { " **too far**" } else { "" };
            missed += usize::from(off > 3.0);
            _ = write!(page, " {printed} | {ours} | {off:.1}{mark} |");
        }

        page.push('\n');
    }
    missed
}

/// Serf's published curve for so many nodes without loss, compared with the mean share of informed nodes in
/// trials.
fn serf(scale: Scale, page: &mut String) {
    let nodes = 30;
    let fanout = 3;
    let setting = Setting { nodes, fanout, rounds: Some(20), loss: Chance::NEVER, mode: Mode::Push };
    let played = monte_carlo::trials(&setting, scale.choose(1_000_000, 100), 1987).expect("it can be played");
    let curve = |round: u32| {
        let steepness = fanout as f64 / 2.0;
        1.0 / (1.0 + (nodes + 1) as f64 * libm::exp(-steepness * f64::from(round)))
    };

    let first = |share: &dyn Fn(u32) -> f64| (0..).find(|round| share(*round) >= 0.9999).unwrap_or(0);
    _ = write!(
        page,
        "
### Serf's convergence curve

Serf's documentation shows a logistic curve, f(x) = 1 / (1 + (n + 1) e^(-c n x)), with c n = fanout / 2 if nothing is lost and
nothing fails. For n = {nodes} and fanout {fanout} it reaches 99.99 % after {} rounds. In a million trials the mean share
reaches that after {}.

| round | Serf's curve | trials |
|---|---|---|
",
        first(&curve),
        first(&|round| played.share_after(round)),
    );

    for round in 0..=9 {
        _ = writeln!(page, "| {round} | {:.5} | {:.5} |", curve(round), played.share_after(round));
    }
}

pub(super) fn generate(scale: Scale) -> Generated {
    let mut page = format!(
        "## Rumour mongering

The source is A. Demers et al., \"Epidemic algorithms for replicated database
maintenance\", 1987. As in the paper, there are {SITES} sites, and each has one random partner per cycle.

- *s*: the share of the sites that never hear the rumour.
- *m*: the rumours sent for each site.
- *t_last*: the cycle in which the last site hears it.
- *ours*: means of {TRIALS} trials ({RARE} for the last row) ± their standard error.
- *off*: how far our mean is from the paper's number, after allowing for its \
         rounding. The unit is the standard error of a mean of 100 trials, as the
  paper does not say how many trials it made. Up to 3 counts as agreement.

In the tables with a counter, a site stops spreading the rumour after k unnecessary pushes. Our figures \
match the paper only with two assumptions: the k pushes must be consecutive, and a push is unnecessary if \
its recipient knew the rumour at the start of the cycle. For pull, all requests of one cycle count \
together.

The paper also gives the mean cycle in which a site hears the rumour. For push, we could not reproduce \
that column from the paper's text, so it is **not met**, and is left out below. We have not simulated \
the paper's tables for Xerox's own network.
"
    );

    let missed: usize = TABLES.iter().map(|table| tell(table, scale, &mut page)).sum();
    serf(scale, &mut page);
    Generated { missed_goals: missed, ..Generated::from_section(PUBLISHED_FIGURES, "demers", &page) }
}
