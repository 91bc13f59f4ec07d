//! Replaces `serde_json_path` without the feature `cli`. Such a build reads no system files, so it need not
//! compile that library, its parser and its macros.

use serde_json::Value;

/// A JSONPath, which cannot exist in this build.
#[derive(Clone)]
pub enum JsonPath {}

impl JsonPath {
    pub(super) fn parse(_text: &str) -> Result<JsonPath, &'static str> {
        Err("this build lacks the feature `cli`")
    }

    pub(super) fn query<'a>(&self, _document: &'a Value) -> Vec<&'a Value> {
        match *self {}
    }
}
