//! What a sentence of a report claims is in the trace.

use std::collections::BTreeSet;

use rumormill::run::Summary;
use rumormill::time::{Span, Time};
use serde_json::json;
use support::choose_size;

use super::set_node::{Step, Style, TraceEntry, draw_slow_scenario, run_traced};

/// Returns the words between `before` and `after`, if the text has both.
fn find_between<'a>(text: &'a str, before: &str, after: &str) -> Option<&'a str> {
    Some(text.split_once(before)?.1.split_once(after)?.0)
}

/// Parses the duration with which a text begins, such as "2.5 s".
fn parse_span(text: &str) -> Span {
    let span: String = text.split([' ', ',', ';']).take(2).collect();
    serde_json::from_value(json!(span)).unwrap()
}

/// Returns when these nodes took a step. `nodes` is a list such as "n0, n2".
fn list_times(trace: &[TraceEntry], nodes: &str, step: Step) -> Vec<Time> {
    let entries = trace.iter().filter(|entry| entry.step == step && nodes.contains(&entry.node.to_string()));
    entries.map(|entry| entry.at).collect()
}

/// Returns the claims of a run's first problem and of its warnings, each with whether it is true.
fn check_claims(summary: &Summary, trace: &[TraceEntry]) -> Vec<(&'static str, bool)> {
    let mut claims = Vec::new();
    let end = trace.last().map_or(Time::ZERO, |entry| entry.at);
    for warning in &summary.warnings {
        if let Some(bounds) = find_between(warning, "needed between ", " after the load") {
            let (shortest, longest) = bounds.split_once(" and ").unwrap();
            let period = summary.storm_end + parse_span(shortest)..=summary.storm_end + parse_span(longest);
            claims.push((
                "needed",
                trace.iter().any(|entry| entry.step == Step::Read && period.contains(&entry.at)),
            ));
        }
    }

    let Some(problem) = summary.problems.first() else { return claims };
    let Some(value) = problem.value.as_ref().map(|value| value.read().unwrap()) else { return claims };
    let text = &problem.text;
    if let Some((_, waited)) = text.split_once("and another ") {
        claims.push(("waited", end >= summary.settled + parse_span(waited)));
    }
    if problem.kind == "vanished" {
        claims.push(("vanished", trace.iter().any(|entry| entry.step == Step::Forgot(value))));
    }
    if let Some(nodes) = find_between(text, ", but ", " had it and then lost it") {
        claims
            .push(("lost", list_times(trace, nodes, Step::Forgot(value)).len() == nodes.split(", ").count()));
    }
    if let Some(nodes) = find_between(text, ", but ", " never got it").filter(|words| words.starts_with('n'))
    {
        claims.push(("never got", list_times(trace, nodes, Step::Got(value)).is_empty()));
    }
    if text.contains("still spreading") {
        let last_arrival = trace.iter().rfind(|entry| entry.step == Step::Got(value));
        claims.push(("spreading", last_arrival.is_some_and(|entry| entry.at >= summary.settled)));
    }
    claims
}

#[test]
fn claims_about_values_and_waits_are_in_the_trace() {
    let mut checked = BTreeSet::new();
    for seed in 0..choose_size(70, 500, 5_000) {
        let scenario = draw_slow_scenario("broadcast", seed);
        for style in [Style::Blocking, Style::WithoutEvents, Style::Forgetful, Style::Deaf] {
            let (summary, trace) = run_traced(style, &scenario);
            for (claim, is_true) in check_claims(&summary, &trace) {
                assert!(is_true, "{claim}, {style:?}: {scenario}\n{:?}\n{trace:?}", summary.problems);
                checked.insert(claim);
            }
        }
    }
    assert_eq!(checked.len(), 6, "{checked:?}");
}
