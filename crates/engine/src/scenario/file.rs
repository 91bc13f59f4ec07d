//! All that a scenario file says: its [`Scenario`], and the keys that change no run.

use std::borrow::Cow;

use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::document::{Document, Item, ScenarioError};
use super::{DEFAULT_SETTLE, Scenario, default_max_events, names, nested_claims, rest};
use crate::base::ratio::Chance;
use crate::base::time::Span;
use crate::sim::script::AnchoredFault;

pub(super) const ANCHORS_KEY: &str = "anchors";
const FOUND_KEY: &str = "found";

/// The contents of a scenario file.
#[derive(Clone, Debug, JsonSchema)]
#[schemars(rename = "Scenario", description = "A seeded run and its expected results.", deny_unknown_fields)]
pub struct ScenarioFile {
    /// What decides the run.
    #[schemars(flatten)]
    pub scenario: Scenario,
    /// The steps after which the faults of a saved failure began. With them, `regress` aims each fault again.
    pub anchors: Option<Vec<AnchoredFault>>,
    /// What the faults of a saved failure were like when it was found. Only `regress` uses it.
    #[schemars(default, skip_serializing_if = "FoundRun::is_empty")]
    pub found: FoundRun,
}

/// What the faults of a saved failure were like when it was found.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct FoundRun {
    /// How long the faults of the remaining kinds lasted before shrinking. `regress` tries them, too.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub lengths: Vec<Span>,
    /// The greatest rate of loss before shrinking, if the file names lost messages. `regress` tries it, too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss_rate: Option<Chance>,
    /// The greatest rate of duplication before shrinking, if the file names duplicated messages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub copy_rate: Option<Chance>,
    /// Whether it failed although none of its faults took effect. Then `regress` asks for no effect either.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub without_effect: bool,
    /// Whether the failure is an arithmetic overflow. Then a build without overflow checks cannot retest it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub overflow: bool,
}

impl FoundRun {
    fn is_empty(&self) -> bool {
        *self == FoundRun::default()
    }
}

impl ScenarioFile {
    /// Parses a document, and checks everything that does not depend on the protocol or the workload.
    pub fn read(document: &Document) -> Result<ScenarioFile, ScenarioError> {
        let document = nested_claims::lift_claims(document);
        let with_ids = names::expand_names(&document);
        let expanded = rest::expand_rest(&with_ids);

        // Serde's `flatten` would lose the positions of errors, so the parts are read separately.
        let mut document = Cow::Borrowed(&*expanded);
        let anchors = take_key(&mut document, ANCHORS_KEY)?;
        let found = take_key(&mut document, FOUND_KEY)?;

        let root = document.get("").expect("the root of a document always exists");
        let mut scenario: Scenario = root.map_err(offer_own_keys)?;

        // The default timeout depends on other keys, so serde cannot fill it in.
        if document.root().child("timeout").is_none_or(Item::is_null) {
            scenario.timeout = scenario.default_timeout();
        }

        let has_settle = document.root().child("settle").is_some_and(|settle| !settle.is_null());
        scenario.has_written_default_settle =
            has_settle && scenario.settle == DEFAULT_SETTLE && !lists_every_default(&document, &scenario);

        match scenario.find_error() {
            Some(error) => Err(document.locate_error(error)),
            None => Ok(ScenarioFile { scenario, anchors, found: found.unwrap_or_default() }),
        }
    }

    /// Returns the file with all keys of its scenario.
    pub fn to_document(&self) -> Document {
        self.with_own_keys(self.scenario.to_document())
    }

    /// Returns the file without the keys that have their default values.
    pub fn to_concise_document(&self) -> Document {
        self.with_own_keys(self.scenario.to_concise_document())
    }

    /// Adds the keys that a file has besides those of its scenario: `found` and `anchors`.
    fn with_own_keys(&self, mut document: Document) -> Document {
        if !self.found.is_empty() {
            let json = serde_json::to_string(&self.found).expect("lengths can be written as JSON");
            document = document.with_values(&[(FOUND_KEY.to_owned(), json)]);
        }

        // The file of a system gets `anchors` even if the list is empty. Otherwise `regress` would take it
        // for a file of an older version, and limit its search for similar failures by real time.
        let is_system = self.scenario.system.is_some();
        if let Some(anchors) = &self.anchors
            && (is_system || !anchors.is_empty())
        {
            let json = serde_json::to_string(anchors).expect("anchors can be written as JSON");
            document = document.with_values(&[(ANCHORS_KEY.to_owned(), json)]);
        }
        document
    }
}

impl Scenario {
    /// Returns the scenario as a document with all its keys, apart from a `settle` that is no deadline.
    pub(super) fn to_document(&self) -> Document {
        let json = serde_json::to_string(self).expect("a scenario can be written as JSON");
        let mut document =
            Document::parse("the scenario", &json).expect("a serialized scenario is valid JSON");

        if self.settle == DEFAULT_SETTLE {
            if !self.has_written_default_settle {
                document.remove_key("settle");
            }
            // With this key, `lists_every_default` would accept the file, and ignore its `settle`.
            if self.max_events == default_max_events() {
                document.remove_key("max_events");
            }
        }
        document
    }
}

/// Returns whether a file spells out even the defaults that nobody writes by hand, as serde does and as
/// stored files up to engine 13 do. Its default `settle` was then not chosen either.
fn lists_every_default(document: &Document, scenario: &Scenario) -> bool {
    let keys = ["format", "about", "topology", "profile", "timeout", "max_events"];
    scenario.max_events == default_max_events() && keys.iter().all(|key| document.root().child(key).is_some())
}

/// Reads an optional key of the root object, and removes it from the document.
fn take_key<T: DeserializeOwned>(
    document: &mut Cow<'_, Document>,
    key: &str,
) -> Result<Option<T>, ScenarioError> {
    let Some(written) = document.get(key) else { return Ok(None) };
    let value = written?;
    document.to_mut().remove_key(key);
    Ok(value)
}

/// Adds the keys that `Scenario` does not know to the allowed keys of an error about an unknown key of the
/// root object. Other errors are returned unchanged.
fn offer_own_keys(mut error: ScenarioError) -> ScenarioError {
    // Only the root object has the key `$schema`.
    if error.allowed.iter().any(|key| key == "$schema") {
        let allowed: Vec<_> =
            error.allowed.iter().map(String::as_str).chain([ANCHORS_KEY, FOUND_KEY]).collect();
        let complete = ScenarioError::unknown_name("key", &error.path, &allowed);
        error.text = complete.text;
        error.allowed = complete.allowed;
    }
    error
}
