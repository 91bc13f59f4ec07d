//! Former names of methods in `scenario`. Each forwards to the current name.

use crate::base::figure::Metric;
use crate::node::Node;
use crate::scenario::Scenario;
use crate::scenario::document::{Document, ScenarioError};
use crate::scenario::expect::Bound;
use crate::workload::Workload;

impl Document {
    #[doc(hidden)]
    pub fn comes_from(&mut self, options: &[(&str, &'static str)]) {
        self.set_option_origins(options)
    }

    #[doc(hidden)]
    pub fn leave_out(&mut self, key: &str) {
        self.remove_key(key)
    }

    #[doc(hidden)]
    pub fn leave_out_what_is_in(&mut self, base: &Document, paths: &[&str]) {
        self.remove_keys_equal_to(base, paths)
    }

    #[doc(hidden)]
    pub fn find_place(&self, error: ScenarioError) -> ScenarioError {
        self.locate_error(error)
    }
}

impl ScenarioError {
    #[doc(hidden)]
    pub fn word(kind: &str, word: &str, allowed: &[&str]) -> ScenarioError {
        Self::unknown_name(kind, word, allowed)
    }

    #[doc(hidden)]
    #[must_use]
    pub fn below(self, key: &str) -> ScenarioError {
        self.under_key(key)
    }

    #[doc(hidden)]
    #[must_use]
    pub fn standing(self, place: impl Into<String>) -> ScenarioError {
        self.with_position(place)
    }
}

impl Bound {
    #[doc(hidden)]
    pub fn holds(&self, metric: Metric) -> bool {
        self.is_satisfied_by(metric)
    }
}

impl Scenario {
    #[doc(hidden)]
    pub fn nodes_are(&self) -> &str {
        self.protocol_or_program()
    }

    #[doc(hidden)]
    pub fn concise(&self) -> String {
        self.to_concise_json()
    }

    #[doc(hidden)]
    pub fn in_full<N: Node<Workload: Workload>>(
        &self,
        document: &Document,
    ) -> Result<Scenario, ScenarioError> {
        self.validate_and_fill_defaults::<N>(document)
    }
}
