//! A protocol that makes its runs in another way, and is otherwise the one that it wraps.

use rumormill_engine::base::value::Value;
use rumormill_engine::scenario::document::{Document, ScenarioError};
use rumormill_engine::scenario::{Choice, ExplicitOperation, Scenario};
use rumormill_engine::sim::step::Clients;
use rumormill_node::node::roles::layout::RoleLayout;

use super::options::RunOptions;
use super::{DrawnSchedule, MissingDurable, Protocol, RepeatedRuns, Subject};
use crate::judging::Summary;

/// Returns a protocol whose `run_with` is `run`. Its repeated runs are those of `inner`.
pub fn wrap<'a>(
    inner: &'a dyn Protocol,
    run: impl Fn(&Scenario, RunOptions<'_>) -> Summary + Send + Sync + 'a,
) -> Wrapped<'a> {
    Wrapped { inner, run: Box::new(run) }
}

type Run<'a> = dyn Fn(&Scenario, RunOptions<'_>) -> Summary + Send + Sync + 'a;

pub struct Wrapped<'a> {
    inner: &'a dyn Protocol,
    run: Box<Run<'a>>,
}

#[deny(clippy::missing_trait_methods)]
impl Protocol for Wrapped<'_> {
    fn run_with(&self, scenario: &Scenario, options: RunOptions<'_>) -> Summary {
        (self.run)(scenario, options)
    }

    fn find_missing_durable(&self, scenario: &Scenario) -> Vec<MissingDurable> {
        self.inner.find_missing_durable(scenario)
    }

    fn has_streams(&self) -> bool {
        self.inner.has_streams()
    }

    fn has_files(&self) -> bool {
        self.inner.has_files()
    }

    fn arguments(&self) -> &str {
        self.inner.arguments()
    }
}

#[deny(clippy::missing_trait_methods)]
impl Subject for Wrapped<'_> {
    fn in_full(&self, scenario: &Scenario, document: &Document) -> Result<Scenario, ScenarioError> {
        self.inner.in_full(scenario, document)
    }

    fn drawn(&self, scenario: &Scenario) -> DrawnSchedule {
        self.inner.drawn(scenario)
    }

    fn trials<'a>(&'a self, scenario: &'a Scenario) -> Box<dyn RepeatedRuns + 'a> {
        self.inner.trials(scenario)
    }

    fn role_layout(&self, protocol: &Choice) -> Option<RoleLayout> {
        self.inner.role_layout(protocol)
    }

    fn keys_of(&self, operation: &ExplicitOperation) -> Vec<Value> {
        self.inner.keys_of(operation)
    }

    fn resolve(&self, scenario: &Scenario) -> Option<Scenario> {
        self.inner.resolve(scenario)
    }

    fn has_overflow_checks(&self) -> bool {
        self.inner.has_overflow_checks()
    }

    fn node_type_name(&self) -> &'static str {
        self.inner.node_type_name()
    }

    fn announce_comparison(&self, scenario: &Scenario) {
        self.inner.announce_comparison(scenario);
    }

    fn takes_order(&self) -> bool {
        self.inner.takes_order()
    }

    fn locate_clients(&self) -> Clients {
        self.inner.locate_clients()
    }
}
