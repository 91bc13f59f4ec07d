//! The file of `sim.scenario`. Each of its keys works, or is refused here with its line.
//! This module compares the file with the calls of the test. The engine reads it, as it reads every scenario.

use std::time::Duration;

use rumormill_engine::scenario::Choice;
use rumormill_engine::scenario::document::{Document, Item, ScenarioError};
use rumormill_node::time::Span;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use crate::testing::cluster::or_panic;

/// The keys that only the clients of a workload obey, apart from those that have a call of their own.
const WORKLOAD_KEYS: [&str; 13] = [
    "topology",
    "topology_seed",
    "edges",
    "regions",
    "groups",
    "profile",
    "concurrency",
    "load_ranges",
    "operations",
    "deviations",
    "may_retire",
    "must_answer",
    "order_dependence",
];

/// The settings of a workload that also apply to steps.
const LOAD_KEYS: [&str; 2] = ["rate", "time_limit"];

/// The keys of `expect` that only a command checks.
const SINGLE_RUN_KEYS: [&str; 4] = ["storm", "digest", "digest_of_failure", "engine"];

/// What the calls of a test have set, although a key could set it, too.
pub(super) struct Calls {
    pub(super) node_count: u32,
    /// The settings of the nodes, if they can be written as JSON.
    pub(super) config: Option<Value>,
    pub(super) has_workload: bool,
    pub(super) tolerates: Option<u32>,
    pub(super) recovery_limit: Option<Duration>,
    pub(super) warmup: Option<Duration>,
}

/// The keys that the user has written. A test without a file has none.
pub(super) struct WrittenKeys {
    pub(super) document: Document,
}

impl WrittenKeys {
    /// # Panics
    /// If the text is no JSON object, or has a key that this test cannot obey.
    #[track_caller]
    pub(super) fn read(text: Option<&str>, calls: &Calls) -> WrittenKeys {
        let document = or_panic(Document::parse("the scenario", text.unwrap_or("{}")));
        let is_object = document.root().json().starts_with('{');
        assert!(is_object, "a scenario is a JSON object; pass its text, as from `include_str!`");

        let file = WrittenKeys { document };
        for key in file.document.root().keys().into_iter().filter(|key| file.has_value(key)) {
            or_panic(file.check_key(key, calls).map_err(|error| file.document.locate_error(error)));
        }
        file
    }

    pub(super) fn has_key(&self, key: &str) -> bool {
        // Only for `nemesis` does null differ from a missing key.
        self.has_value(key) || (key == "nemesis" && self.document.root().child(key).is_some())
    }

    fn has_value(&self, key: &str) -> bool {
        self.document.root().child(key).is_some_and(|item| item.json() != "null")
    }

    pub(super) fn has_faults(&self) -> bool {
        ["faults", "nemesis", "deviations"].iter().any(|key| self.has_key(key))
    }

    /// Returns the time before the first step. The reader of scenarios reports an invalid one.
    pub(super) fn find_warmup(&self) -> Option<Duration> {
        self.document.get::<Span>("warmup")?.ok().map(Duration::from)
    }

    fn get<T: DeserializeOwned>(&self, key: &str) -> Result<T, ScenarioError> {
        self.document.get(key).expect("the key is written")
    }

    /// Returns an error if the test cannot obey a key.
    fn check_key(&self, key: &str, calls: &Calls) -> Result<(), ScenarioError> {
        let advice = match key {
            "nodes" if self.get::<u32>(key)? != calls.node_count => {
                &format!("the test has {} nodes; write that number, or remove this key", calls.node_count)
            }
            "tolerates" => return self.check_agreement(key, calls.tolerates, "tolerates"),
            "warmup" => return self.check_agreement(key, calls.warmup.map(Span::from), "warmup"),
            "settle" if calls.has_workload => {
                return self.check_agreement(key, calls.recovery_limit.map(Span::from), "recovers_within");
            }
            "protocol" => return self.check_protocol(calls.config.as_ref()),
            "workload" if !calls.has_workload => return self.check_load(),
            "expect" => return self.check_expectations(),
            "seed" if !self.has_bounds() => "a test tries new seeds; to fix them, call `.seed(n)` on it",
            "names" | "absent" => "a test names its nodes, and has all of them; remove this key",
            "order" => {
                "only a saved failure has this key; remove it, or save the file with the test's failures"
            }
            "system" | "tested_program" | "anchors" | "found" => "only a command uses this key; remove it",
            _ if calls.has_workload => return Ok(()),
            "settle" => "steps have no such deadline; call `.recovers_within(time)` on the nodes",
            "timeout" => "each client has its own; call `client.with_timeout(time)`",
            _ if WORKLOAD_KEYS.contains(&key) => "this key needs `sim.workload()`; remove it",
            _ => return Ok(()),
        };
        Err(ScenarioError::at(key, advice))
    }

    /// Returns an error if a key has another value than the call with this name.
    fn check_agreement<T>(&self, key: &str, called: Option<T>, call: &str) -> Result<(), ScenarioError>
    where
        T: DeserializeOwned + PartialEq,
    {
        let written = self.get::<T>(key)?;
        if called.is_some_and(|called| called != written) {
            return Err(ScenarioError::at(
                key,
                format!("the test calls `{call}` with another value; remove one"),
            ));
        }
        Ok(())
    }

    /// Returns an error if the file has a setting of the nodes that differs from the one in the test.
    fn check_protocol(&self, config: Option<&Value>) -> Result<(), ScenarioError> {
        const ADVICE: &str =
            "the nodes get their settings from `sim.nodes`, which has no such value; remove it";
        let Choice { name, .. } = self.get("protocol")?;
        let path = format!("protocol.{name}");
        let written: Value = self.get::<Map<_, _>>("protocol")?.remove(&name).unwrap_or_default();

        let Some(settings) = written.as_object() else {
            return if config == Some(&written) { Ok(()) } else { Err(ScenarioError::at(path, ADVICE)) };
        };
        match settings.iter().find(|(key, value)| config.and_then(|config| config.get(key)) != Some(value)) {
            Some((key, _)) => Err(ScenarioError::at(format!("{path}.{key}"), ADVICE)),
            None => Ok(()),
        }
    }

    /// Returns an error if the workload has a setting that steps lack.
    fn check_load(&self) -> Result<(), ScenarioError> {
        let Choice { name, .. } = self.get("workload")?;
        let keys = self.find_load().map_or_default(Item::keys);
        match keys.into_iter().find(|key| !LOAD_KEYS.contains(key)) {
            Some(key) => Err(ScenarioError::at(
                format!("workload.{name}.{key}"),
                "a test with clients takes only `rate` and `time_limit` from a workload; remove this key",
            )),
            None => Ok(()),
        }
    }

    /// Returns the settings of the workload.
    pub(super) fn find_load(&self) -> Option<&Item> {
        let workload = self.document.root().child("workload")?;
        workload.child(workload.keys().first()?)
    }

    /// Returns an error if `expect` has anything but a pass and bounds on figures.
    fn check_expectations(&self) -> Result<(), ScenarioError> {
        let expect = self.document.root().child("expect").expect("the key is written");
        let is_unchecked = |key: &&str| match *key {
            "verdict" => expect.child(key).is_some_and(|verdict| verdict.json() != r#""pass""#),
            key => SINGLE_RUN_KEYS.contains(&key),
        };
        match expect.keys().into_iter().find(is_unchecked) {
            Some(key) => {
                let advice = "a test expects only a pass and bounds on figures; remove this key";
                Err(ScenarioError::at(format!("expect.{key}"), advice))
            }
            None => Ok(()),
        }
    }

    /// Returns whether the file has bounds, which apply to the run with its own seed.
    fn has_bounds(&self) -> bool {
        self.document
            .root()
            .child("expect")
            .is_some_and(|expect| expect.keys().iter().any(|key| *key != "verdict"))
    }
}
