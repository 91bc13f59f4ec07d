//! Explores the built-in protocols, and compares exploration with random faults.

use rayon::prelude::*;
use rumormill::explore::{Bounds, Class, ExploreResults, Kind, SearchOrder};
use rumormill_node::base::text::format_thousands;

mod search;
mod subjects;

use search::{at_random, explored, first};
use subjects::Subject;

use super::{Generated, Scale};

/// Template of the page, with a placeholder in braces for each table.
const PAGE: &str = include_str!("explore/page.md");

pub(super) fn generate(scale: Scale) -> Generated {
    let (safeguards, not_found) = against_random(&subjects::without_safeguards(), scale);
    let page = PAGE.replace("{protocols}", &of_protocols(scale)).replace("{safeguards}", &safeguards);
    Generated::new("xtask/results/explore.md", page.replace("{not found}", &not_found.join("\n")))
}

/// Returns a table of the number of deviations that each protocol survives.
fn of_protocols(scale: Scale) -> String {
    let subjects = subjects::whole().into_iter().chain(subjects::without_repair());
    let kinds = [(&Kind::ALL[..1], "messages are lost"), (&Kind::ALL, "any fault")];
    let rows: Vec<_> = subjects.flat_map(|subject| kinds.map(|kinds| (subject.clone(), kinds))).collect();
    let row = |(subject, (kinds, words)): (Subject, (&[Kind], &str))| {
        let bounds = Bounds::new(20, kinds.iter().copied());
        let explored = |nodes| explored(subject.protocol, &subject.scope(nodes), bounds.clone(), scale);
        let cells = [3, 4, 5].map(|nodes| cell(&explored(nodes)));
        format!("| {} | {words} | {} |", subject.name, cells.join(" | "))
    };

    let head =
        "| protocol | what goes wrong | 3 nodes | 4 nodes | 5 nodes |\n|---|---|---|---|---|".to_owned();
    let rows: Vec<String> = rows.into_par_iter().map(row).collect();
    [vec![head], rows].concat().join("\n")
}

/// Returns a table cell that summarizes an exploration.
fn cell(found: &ExploreResults) -> String {
    let closed = found.survived_depth();
    let runs: u64 = found.0.range(..=closed.unwrap_or(0)).map(|(_, level)| level.runs).sum();
    let gone = found.minimal_failure(Class::NoDiskLeft).filter(|(fewest, _)| closed >= Some(*fewest));
    let gone = gone.map_or(String::new(), |(fewest, _)| format!("; {fewest} can wipe every copy"));

    match (found.minimal_failure(Class::Broken), closed) {
        (Some((0, _)), _) => "**it fails by itself**".to_owned(),
        (Some((1, _)), _) => "**fails with 1**".to_owned(),
        (Some((fewest, _)), _) => format!("**fails with {fewest}**{gone}"),
        (None, _) if found.is_finished() => format!("survives all ({} runs){gone}", format_thousands(runs)),
        (None, Some(closed)) => format!("survives {closed} ({} runs){gone}", format_thousands(runs)),
        (None, None) => "not known".to_owned(),
    }
}

/// Returns a table that compares exploration with random storms for three nodes, and a list of the mistakes
/// that exploration does not find, with the reasons.
fn against_random(subjects: &[Subject], scale: Scale) -> (String, Vec<String>) {
    let row = |subject: &Subject| {
        let Subject { name, protocol, bounds, .. } = subject;
        let text = subject.scope(3);
        let found = [SearchOrder::Lineage, SearchOrder::Earliest]
            .map(|order| explored(*protocol, &text, Bounds { first: order, ..bounds.clone() }, scale));
        let runs = found
            .each_ref()
            .map(|found| first(found).map_or("-".to_owned(), |(_, runs)| format_thousands(runs)));
        let not_found =
            first(&found[0]).is_none().then(|| format!("- *{name}*: {}.", why_not(subject, &found[0])));
        let fewest = match (first(&found[0]), found[0].vacuous_reason(), found[0].survived_depth()) {
            (Some((fewest, _)), ..) => fewest.to_string(),
            (None, None, Some(closed)) => format!("more than {closed}"),
            (None, ..) => "-".to_owned(),
        };

        let row =
            format!("| {name} | {fewest} | {} | {} |", runs.join(" | "), at_random(*protocol, &text, scale));
        (row, not_found)
    };

    let (rows, not_found): (Vec<String>, Vec<Option<String>>) = subjects.par_iter().map(row).unzip();
    let head = "| node | faults needed | runs of `explore` | with `--first earliest` | random runs |\n|---|---|---|---|---|"
        .to_owned();
    ([vec![head], rows].concat().join("\n"), not_found.into_iter().flatten().collect())
}

/// Returns why exploration does not find a known mistake.
fn why_not(subject: &Subject, found: &ExploreResults) -> String {
    if !subject.why_not.is_empty() {
        subject.why_not.to_owned()
    } else {
        let next = found.survived_depth().map_or(0, |closed| closed + 1);
        format!(
            "`explore` was stopped after 10,000 runs, before it had tried all combinations of {next} faults"
        )
    }
}
