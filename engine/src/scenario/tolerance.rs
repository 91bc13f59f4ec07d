//! The key `tolerates`: how many nodes the protocol claims to do without.
//!
//! `Scenario` cannot get a new field. So in memory the claim is one of the `@` keys among the settings of the
//! protocol, which the node never sees. Files have it at their root.

use super::Scenario;
use super::document::{Item, Raw, ScenarioError};
use super::variation::parse;

/// The key in a file.
pub(super) const KEY: &str = "tolerates";

/// The key among the settings of the protocol.
const SETTING: &str = "@tolerates";

impl Scenario {
    /// Returns the key `tolerates`: the number of nodes that may be gone forever while the others must serve.
    pub fn tolerates(&self) -> Option<u32> {
        take_claim(&mut self.protocol.parse_if_has(SETTING)?)
    }

    /// Sets or removes the key `tolerates`.
    pub(crate) fn set_tolerates(&mut self, count: Option<u32>) {
        if count == self.tolerates() {
            return;
        }

        let mut settings = parse(&self.protocol.config);
        take_claim(&mut settings);
        self.protocol.config = Raw(match count {
            Some(count) => with_claim(settings, count),
            None => settings.json(),
        });
    }

    /// Checks and sets the value that a file has for `tolerates`.
    pub(super) fn read_tolerates(&mut self, count: u32) -> Result<(), ScenarioError> {
        if count >= self.nodes {
            let text = format!("no node would be left; write less than the {} of `nodes`", self.nodes);
            return Err(ScenarioError::at(KEY, text));
        }

        self.set_tolerates(Some(count));
        Ok(())
    }
}

/// Returns the JSON of settings with the claim. Those that are no object follow it in a list of two.
fn with_claim(mut settings: Item, count: u32) -> String {
    settings.put_field(SETTING, &count.to_string());
    match settings.child(SETTING) {
        Some(_) => settings.json(),
        None => format!(r#"[{{"{SETTING}":{count}}},{}]"#, settings.json()),
    }
}

/// Removes the claim from the settings of a protocol, and returns it.
pub(super) fn take_claim(settings: &mut Item) -> Option<u32> {
    if let [claim, inner] = settings.elements()
        && let Some(count) = claim.child(SETTING)
    {
        let count = count.read().ok();
        *settings = inner.clone();
        return count;
    }
    settings.take_field(SETTING)?.read().ok()
}
