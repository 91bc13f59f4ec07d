//! The section about an exploration: for each number of deviations the number of runs, the failures, and the
//! time taken.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use rumormill_node::base::text::format_thousands;
use rumormill_search::explore::{Class, ExploreResults, Level};

use super::Scale;
use crate::picture::svg::{Anchor, Drawing, escaped};

/// Left edge of the bars, on a scale where the drawing is 10,000 wide.
const LEFT: u32 = 1_400;
const RIGHT: u32 = 9_900;
/// Height of the row of a bar, in pixels.
const ROW_HEIGHT: u32 = 20;

/// Returns a section for an HTML page, with a chart and a table.
///
/// `durations` maps a number of deviations to the time that its runs took.
/// Levels that finished before a resume have no entry.
pub fn section(results: &ExploreResults, durations: &BTreeMap<u32, Duration>) -> String {
    let mut section = format!(
        "<section id=\"explored\">\n<h2>All runs, by number of deviations</h2>\n<p class=\"answer\">{}</p>\n\
         <p class=\"quiet\">The length of a bar is the number of runs, on a logarithmic scale. Red: runs that break the protocol. \
         No disk left: all disks that had a value were lost, and no protocol can keep it then.</p>\n{}\
         <div class=\"wide\"><table>\n<thead><tr><th class=\"number\">deviations</th><th class=\"number\">runs</th>\
         <th class=\"number\">fail</th><th class=\"number\">no disk left</th><th class=\"number\">unknown</th>\
         <th class=\"number\">seconds</th><th>how they fail</th></tr></thead>\n",
        escaped(&sentence(results)),
        draw_bars(results).inline("runs by the number of deviations")
    );

    for (deviations, level) in &results.0 {
        let runs = format_thousands(level.runs) + if level.is_complete() { "" } else { " and more" };
        let [broken, no_disk, unknown] = [Class::Broken, Class::NoDiskLeft, Class::Unknown]
            .map(|class| format_thousands(level.failing(class)));
        let seconds = durations.get(deviations).map(Duration::as_secs_f64);
        let seconds = seconds.map_or("-".to_owned(), |seconds| format!("{seconds:.1}"));
        section += "<tr>";
        for cell in [deviations.to_string(), runs, broken, no_disk, unknown, seconds] {
            _ = write!(section, "<td class=\"number\">{cell}</td>");
        }

        let reasons: Vec<String> = level.failures.iter().map(|group| escaped(&group.fingerprint)).collect();
        _ = writeln!(section, "<td>{}</td></tr>", reasons.join("<br>"));
    }

    section + "</table></div>\n</section>\n"
}

/// Returns one sentence with the result.
fn sentence(results: &ExploreResults) -> String {
    let first_broken = results.0.iter().find(|(_, level)| level.failing(Class::Broken) > 0);
    let Some((deviations, level)) = first_broken else {
        let runs = format_thousands(results.0.values().map(|level| level.runs).sum());
        let max_deviations = results.0.keys().last().copied().unwrap_or(0);
        return format!(
            "None of the {runs} runs that were tried fails, with up to {max_deviations} faults each. The report lists what was left out."
        );
    };

    let failures = format_thousands(level.failing(Class::Broken));
    let runs = format_thousands(level.runs);
    match deviations {
        0 => "The run fails even if nothing goes wrong.".to_owned(),
        1 => format!("A single fault is enough: {failures} of {runs} make the run fail."),
        _ => format!(
            "It takes {deviations} faults at once: {failures} of {runs} combinations make the run fail."
        ),
    }
}

/// Draws a bar for each number of deviations. The length of a bar is on a logarithmic scale.
fn draw_bars(results: &ExploreResults) -> Drawing {
    let max = results.0.values().map(|level| level.runs).max().unwrap_or(1);
    let scale = Scale::log(0.5, max as f64 + 1.0);
    let mut drawing = Drawing::default();
    for (row, (deviations, level)) in results.0.iter().enumerate() {
        let top = ROW_HEIGHT * row as u32;
        drawing.text(0, top + 14, Anchor::Start, "", &format!("deviations: {deviations}"));
        draw_bar(&mut drawing, &scale, top, level);
    }
    drawing
}

fn draw_bar(drawing: &mut Drawing, scale: &Scale, top: u32, level: &Level) {
    let bar_end = |runs: u64| LEFT + if runs == 0 { 0 } else { scale.position(runs as f64, RIGHT - LEFT) };
    let broken = level.failing(Class::Broken);
    let [run_count, broken_count] = [level.runs, broken].map(format_thousands);
    let title = format!("{run_count} runs, {broken_count} of them break the protocol");
    drawing.band([LEFT, bar_end(level.runs)], top + 3, ROW_HEIGHT - 6, "good", &title);
    if broken > 0 {
        drawing.band([LEFT, bar_end(broken)], top + 3, ROW_HEIGHT - 6, "bad", &title);
    }
}
