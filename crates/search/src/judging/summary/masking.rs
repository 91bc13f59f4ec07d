//! Replaces all texts of a summary that may quote a program, and keeps the original for those who match
//! patterns against it. This module does not know what is secret.

use std::sync::Arc;

use rumormill_engine::base::value::Value;
use rumormill_engine::workload::{Evidence, Problem};
use serde_json::Value as Json;

use super::Summary;

/// Returns a text with stars in place of its secrets.
pub(super) type Mask<'a> = &'a dyn Fn(&str) -> String;

/// A summary as it was judged.
#[derive(Debug)]
pub struct Unmasked {
    summary: Summary,
    /// What its problems have become, in their order.
    masked_problems: Vec<Problem>,
}

/// Applies `mask` to every text of a summary that may quote a program. The verdict must be decided.
/// Kinds, times and figures stay as they are. The summary keeps its original for `find_unmasked`.
pub fn mask_summary(summary: &mut Summary, mask: &dyn Fn(&str) -> String) {
    let original = summary.clone();
    let mask_problem = |problem: &Problem| Problem { text: mask(&problem.text), ..problem.clone() };
    summary.problems = original.problems.iter().map(mask_problem).collect();

    let rows = summary.rows.iter_mut().map(|(_, text)| text);
    let remarks = summary.omissions.iter_mut().chain(&mut summary.maelstrom_reason);
    for text in summary.stories.iter_mut().chain(&mut summary.warnings).chain(rows).chain(remarks) {
        *text = mask(text);
    }

    summary.warning_kinds = original.warning_kinds.iter().map(|(text, kind)| (mask(text), *kind)).collect();
    summary.programs.mask(mask);

    // Evidence is looked up by the content of its problem, so the keys must be masked, too.
    let table = &mut summary.evidence_table;
    for (problem, evidence) in std::mem::take(&mut table.by_problem) {
        table.by_problem.entry(mask_problem(&problem)).or_insert(evidence);
    }

    for evidence in table.by_problem.values_mut().chain(table.unanswered.values_mut()) {
        mask_evidence(evidence, mask);
    }

    let masked_problems = summary.problems.clone();
    summary.unmasked = Some(Arc::new(Unmasked { summary: original, masked_problems }));
}

/// Returns the originals of a masked summary and of one of its problems. Nothing of them may be shown.
/// Returns `None` if the summary is not masked, or did not have this problem when it was masked.
pub fn find_unmasked<'a>(summary: &'a Summary, problem: &Problem) -> Option<(&'a Summary, &'a Problem)> {
    let Unmasked { summary, masked_problems } = summary.unmasked.as_deref()?;
    let position = masked_problems.iter().position(|masked| masked == problem)?;
    Some((summary, &summary.problems[position]))
}

/// Masks the place of a crash, and the outcomes and responses of the cited operations.
/// Requests need no mask, because they are those of the scenario.
fn mask_evidence(evidence: &mut Evidence, mask: Mask<'_>) {
    evidence.location = evidence.location.as_deref().map(mask);

    let of_proof = evidence.proof.iter_mut().flat_map(|proof| proof.operations_mut());
    for operation in evidence.operations.iter_mut().chain(of_proof) {
        operation.outcome_text = mask(&operation.outcome_text);
        operation.response = operation.response.take().and_then(|response| mask_value(response, mask));
    }
}

/// Masks the strings in a value. Returns `None` if the value cannot be converted to JSON and back.
fn mask_value(value: Value, mask: Mask<'_>) -> Option<Value> {
    let original: Json = value.read().ok()?;
    let masked = mask_strings(&original, mask);
    if masked == original { Some(value) } else { Value::from_serialize(&masked).ok() }
}

fn mask_strings(json: &Json, mask: Mask<'_>) -> Json {
    match json {
        Json::String(text) => mask(text).into(),
        Json::Array(items) => items.iter().map(|item| mask_strings(item, mask)).collect(),
        Json::Object(fields) => fields.iter().map(|(key, field)| (key, mask_strings(field, mask))).collect(),
        Json::Null | Json::Bool(_) | Json::Number(_) => json.clone(),
    }
}
