//! The key `anchors`: the steps after which the faults of a saved failure began.
//!
//! They change no run, so they are a part of the file, but not of its [`Scenario`](super::Scenario).

use std::borrow::Cow;

use super::document::{Document, ScenarioError};
use super::names::expand_names;
use crate::sim::script::AnchoredFault;

/// The key of a scenario file that has its anchors.
pub const ANCHORS_KEY: &str = "anchors";

/// Returns the anchors in a valid scenario file, or `None` if it lacks the key.
pub fn read_anchors(document: &Document) -> Option<Vec<AnchoredFault>> {
    document.root().child(ANCHORS_KEY)?;
    expand_names(document).get(ANCHORS_KEY)?.ok()
}

/// Returns a scenario file with these anchors.
///
/// A file of a system has the key even without anchors. Otherwise `regress` would take it for an older
/// file, whose neighbours end after a real time.
pub fn with_anchors(document: Document, anchors: &[AnchoredFault]) -> Document {
    if anchors.is_empty() && document.root().child("system").is_none() {
        return document;
    }
    let json = serde_json::to_string(anchors).expect("anchors can be written as JSON");
    document.with_values(&[(ANCHORS_KEY.to_owned(), json)])
}

/// Checks the anchors of a file whose names are expanded, and returns the file without them.
pub(super) fn without_anchors(document: &Document) -> Result<Cow<'_, Document>, ScenarioError> {
    let Some(anchors) = document.get::<Option<Vec<AnchoredFault>>>(ANCHORS_KEY) else {
        return Ok(Cow::Borrowed(document));
    };
    anchors?;

    let mut document = document.clone();
    document.remove_key(ANCHORS_KEY);
    Ok(Cow::Owned(document))
}

/// Adds the key to the allowed ones, if the error is an unknown key of the scenario itself.
pub(super) fn offer_key(mut error: ScenarioError) -> ScenarioError {
    if error.allowed.iter().any(|key| key == "$schema") {
        let allowed = Vec::from_iter(error.allowed.iter().map(String::as_str).chain([ANCHORS_KEY]));
        let complete = ScenarioError::unknown_name("key", &error.path, &allowed);
        error.text = complete.text;
        error.allowed = complete.allowed;
    }
    error
}
