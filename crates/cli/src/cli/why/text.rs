//! The result of `why` as text: the short report, and that of `--verbose`.

use rumormill_engine::base::text::{capitalized, wrapped};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_node::base::text::printable;
use rumormill_node::time::Time;

use super::{TranscriptExcerpt, WhyAnalysis};
use crate::cli::format_row;
use crate::cli::load::LoadedScenario;
use crate::report::terminal::{Screen, Terminal, join_facts};
use crate::why::{Point, PointOfNoReturn};

/// Width of the bar for a probability of 1, in characters.
const BAR_WIDTH: usize = 40;

impl TranscriptExcerpt {
    fn replay_command(&self, loaded: &LoadedScenario<'_>) -> String {
        let [from, until] = [self.window.from, self.window.until].map(|time| time.to_string());
        loaded.command("replay", &["--from", &from, "--until", &until])
    }
}

impl WhyAnalysis {
    /// Returns the short report: the failure, the moment that decided it, what happened then, and the next
    /// command.
    pub(super) fn to_brief(&self, loaded: &LoadedScenario<'_>, terminal: Terminal) -> String {
        let Scenario { name, seed, .. } = &loaded.scenario;
        let mut screen = Screen::new(terminal);
        screen.verdict(Verdict::Fail, &join_facts([name, &format!("seed {seed}"), &self.problem]));
        screen.blank();

        if let Some(decided) = &self.decided {
            screen.paragraph(2, &format!("{}.", capitalized(&self.describe(decided))));
            screen.blank();
        }

        if let Some(excerpt) = &self.excerpt {
            screen.verbatim(&excerpt.transcript);
            screen.blank();
            screen.command("events", &excerpt.replay_command(loaded));
        }

        screen.command("next", &loaded.command("shrink", &[]));
        screen.finish()
    }

    /// Returns the report of `--verbose`.
    pub(super) fn to_text(&self, loaded: &LoadedScenario<'_>) -> String {
        let Scenario { name, seed, .. } = &loaded.scenario;
        let mut text = format!("{name}, seed {seed}, fails: {}\n", printable(&self.fingerprint));
        if let Some(decided) = &self.decided {
            text += &format!("{}\n", wrapped(&self.describe(decided), 2));
        }

        let samples = self.samples;
        let question = format!(
            "Share of runs that still fail for the same reason if all random draws from an instant on are replaced ({samples} runs for each instant):"
        );
        text += &format!("\n{}\n\n", wrapped(&question, 0));
        text += &format!("{:>12}  {:>5}\n", "redrawn from", "fails");
        text += &format_curve(&self.points);

        if let Some(excerpt) = &self.excerpt {
            text += &format!("\nwhat happened then\n{}\n", excerpt.transcript);
            text += &format_row("replay", &excerpt.replay_command(loaded));
        }
        text
    }

    /// Describes in one sentence when the failure was decided.
    pub(super) fn describe(&self, decided: &PointOfNoReturn) -> String {
        let format_ratio = |point: &Point| format!("{} of {}", point.same, point.samples);
        let describe_point = |point: &Point| match point.from {
            Time::MAX => format!("with the original draws, {}", format_ratio(point)),
            from => format!("with new random draws from {} on, {}", format_micros(from), format_ratio(point)),
        };

        let end_label = |point: &Point| match point.from {
            Time::MAX => "the end".to_owned(),
            from => format_micros(from),
        };

        match decided {
            PointOfNoReturn::FromTheStart => format!(
                "decided from the start: with all random draws replaced, {} runs still fail; the cause is in the operations, faults or settings",
                format_ratio(&self.points[0])
            ),
            PointOfNoReturn::At(low, high) if low.from == Time::ZERO => format!(
                "decided by the random draws of the first instant: with all draws replaced, {} runs fail; with new draws only after it, {}",
                format_ratio(low),
                format_ratio(high)
            ),
            PointOfNoReturn::At(low, high) => format!(
                "decided at {}: with new random draws from this instant on, {} runs fail; with new draws only after it, {}",
                format_micros(low.from),
                format_ratio(low),
                format_ratio(high)
            ),
            PointOfNoReturn::Between(low, high) => format!(
                "decided between {} and {}: {} runs fail; {}",
                format_micros(low.from),
                end_label(high),
                describe_point(low),
                describe_point(high)
            ),
            PointOfNoReturn::Gradually(low, high) => format!(
                "not decided at a single moment: between {} and {} the number of failing runs grows gradually, from {} to {}",
                format_micros(low.from),
                end_label(high),
                format_ratio(low),
                format_ratio(high)
            ),
        }
    }
}

/// Returns the lines of the curve.
/// A sequence of four or more equal points is shortened to its first and last point.
fn format_curve(points: &[Point]) -> String {
    let has_same_counts = |a: &Point, b: &Point| (a.same, a.other) == (b.same, b.other);
    let lines = points.chunk_by(has_same_counts).map(|points| match points {
        [first, between @ .., last] if between.len() > 1 => {
            let between = format!("{:>12}  the same share at {} instants in between\n", "...", between.len());
            format_point(first) + &between + &format_point(last)
        }
        points => points.iter().map(format_point).collect::<String>(),
    });
    lines.collect()
}

fn format_point(point: &Point) -> String {
    let from = if point.from == Time::MAX { "nothing".to_owned() } else { format_micros(point.from) };
    let bar = "█".repeat((point.share() * BAR_WIDTH as f64).round() as usize);
    let other = match point.other {
        0 => String::new(),
        other => format!("{}  and {other} for another reason", " ".repeat(BAR_WIDTH - bar.chars().count())),
    };
    format!("{from:>12}  {:>5.2}  {bar}{other}", point.share()).trim_end().to_owned() + "\n"
}

/// Formats a time in seconds with microsecond precision, because neighbouring instants can be close together.
pub(super) fn format_micros(time: Time) -> String {
    let micros = time.as_nanos() / 1_000;
    format!("{}.{:06}s", micros / 1_000_000, micros % 1_000_000)
}
