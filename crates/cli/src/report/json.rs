//! The report as one JSON object. `json.md` beside this file describes its keys.

use rumormill_engine::sim::ENGINE;
use rumormill_engine::workload::forgiven::Forgiven;
use rumormill_engine::workload::{Evidence, Metric, Verdict};
use rumormill_node::base::hash::IndexMap;
use rumormill_programs::report::failures::split_failures;
use rumormill_search::judging::summary::count_forgiven;
use rumormill_search::{Stats, Summary};
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::{FORMAT, Report, difference, load, map, network};
use crate::report::outcome::find_cause;
use crate::results::tally::Cause;

impl Report<'_> {
    /// Returns the report as JSON. `deterministic` is `None` if determinism was not checked.
    pub fn json(&self, deterministic: Option<bool>) -> String {
        let faults = serde_json::value::to_raw_value(&self.summary.faults);
        let results = map::Results::new(self.scenario, self.summary);
        let json = JsonReport {
            format: FORMAT,
            version: env!("CARGO_PKG_VERSION"),
            scenario: &self.scenario.name,
            verdict: self.summary.verdict,
            maelstrom_verdict: if self.summary.aborts {
                "aborted".to_owned()
            } else {
                map::verdict(self.scenario, self.summary).to_string()
            },
            maelstrom_reason: difference::explain(self.scenario, self.summary),
            as_expected: self.exit_code() == 0,
            unmet: &self.unmet,
            warnings: &self.summary.warnings,
            forgiven: count_forgiven(self.summary),
            notes: &self.notes,
            problems: self.summary.problems.iter().map(|problem| problem.text.as_str()).collect(),
            findings: self.list_findings(),
            evidence: problem_evidence(self.summary),
            stories: &self.summary.stories,
            seed: self.scenario.seed,
            digest: self.summary.digest.to_string(),
            engine: ENGINE,
            replay: self.replay,
            nodes: self.scenario.members().present_count(),
            names: &self.scenario.names,
            links: self.scenario.edges.as_ref().map(|edges| edges.list_latencies().len()),
            estimates: network::describe_estimates(self.scenario),
            protocol: self.scenario.protocol_or_program(),
            workload_name: &self.scenario.workload.name,
            stats: results.stats,
            availability: results.availability,
            net: results.net,
            load: load::AchievedLoad::new(self.scenario, self.summary),
            workload: results.workload,
            figures: self.summary.by_key(self.scenario, std::iter::empty()),
            faults: faults.expect("faults can be written as JSON"),
            ended_ns: self.summary.ended.as_nanos(),
            deterministic,
        };

        serde_json::to_string_pretty(&json).expect("a report can be written as JSON")
    }

    /// Returns the different failures of a system's run. `None` for other nodes.
    fn list_findings(&self) -> Option<Vec<Value>> {
        self.scenario.system.as_ref()?;
        let to_json = |summary: &Summary| {
            let Cause { identity, title, message, .. } = find_cause(self.scenario, summary);
            json!({ "kind": title, "identity": identity, "message": message })
        };
        Some(split_failures(self.scenario, self.summary).iter().map(to_json).collect())
    }
}

pub(super) fn problem_evidence(summary: &Summary) -> Vec<ProblemEvidence<'_>> {
    let mut all = Vec::new();
    for (index, problem) in summary.problems.iter().enumerate() {
        if let Some(evidence) = summary.evidence_of(problem) {
            all.push(ProblemEvidence { problem: index, kind: &problem.kind, evidence });
        }
    }
    all
}

#[derive(Serialize)]
pub(super) struct ProblemEvidence<'a> {
    /// The position in `problems`.
    problem: usize,
    kind: &'a str,
    #[serde(flatten)]
    evidence: &'a Evidence,
}

#[derive(Serialize)]
struct JsonReport<'a> {
    format: u32,
    version: &'a str,
    scenario: &'a str,
    verdict: Verdict,
    maelstrom_verdict: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    maelstrom_reason: Option<String>,
    as_expected: bool,
    unmet: &'a [String],
    warnings: &'a [String],
    #[serde(skip_serializing_if = "Forgiven::is_empty")]
    forgiven: Forgiven,
    notes: &'a [String],
    problems: Vec<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    findings: Option<Vec<Value>>,
    evidence: Vec<ProblemEvidence<'a>>,
    stories: &'a [String],
    seed: u64,
    digest: String,
    engine: u32,
    replay: &'a str,
    nodes: u32,
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    names: &'a [String],
    #[serde(skip_serializing_if = "Option::is_none")]
    links: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    estimates: Option<String>,
    protocol: &'a str,
    workload_name: &'a str,
    stats: &'a Stats,
    availability: map::Availability,
    net: map::Net,
    #[serde(skip_serializing_if = "Option::is_none")]
    load: Option<load::AchievedLoad>,
    workload: Box<RawValue>,
    figures: IndexMap<String, Metric>,
    faults: Box<RawValue>,
    ended_ns: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    deterministic: Option<bool>,
}
