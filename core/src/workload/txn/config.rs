//! Settings of the transaction workloads: those of the load, Maelstrom's for keys and transactions, and the consistency models.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::de::IntoDeserializer as _;
use serde::{Deserialize, Deserializer, Serialize};

use super::model::Model;
use crate::base::time::Span;
use crate::workload::load::{ClientAssignment, Load};

/// Settings of a transaction workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "Flat", into = "Flat")]
pub struct Config {
    /// How many requests clients send, and for how long.
    pub load: Load,
    /// Consistency models that the store must satisfy.
    pub consistency_models: Vec<Model>,
    /// Number of keys in use at a time.
    pub key_count: u32,
    /// Maximum number of steps of a transaction.
    pub max_txn_length: u32,
    /// Maximum number of writes of a key.
    pub max_writes_per_key: u32,
}

/// The settings as they are in the scenario file, without nesting.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct Flat {
    /// Operations per second, over all clients together.
    rate: f64,
    /// How long clients send requests. The storm, which is the phase with faults, ends then.
    time_limit: Span,
    /// Which client sends the next request.
    workers: ClientAssignment,
    /// Consistency models that the store must satisfy. A run fails if it shows an anomaly that one of them forbids.
    #[serde(deserialize_with = "models")]
    consistency_models: Vec<Model>,
    /// Number of keys in use at a time. Each key is used twice as often as the one before it.
    key_count: u32,
    /// Maximum number of reads and writes in one transaction.
    max_txn_length: u32,
    /// Maximum number of writes of a key. After that, a new key replaces it.
    max_writes_per_key: u32,
}

/// Reads models by their names, also by Elle's other names.
fn models<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Model>, D::Error> {
    let models = Vec::<NamedModel>::deserialize(deserializer)?;
    Ok(models.into_iter().map(|NamedModel(model)| model).collect())
}

struct NamedModel(Model);

impl<'de> Deserialize<'de> for NamedModel {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<NamedModel, D::Error> {
        let name = String::deserialize(deserializer)?;
        match Model::from_alias(&name) {
            Some(model) => Ok(NamedModel(model)),
            None => Model::deserialize(name.into_deserializer()).map(NamedModel),
        }
    }
}

impl Default for Config {
    fn default() -> Config {
        Config {
            load: Load::default(),
            consistency_models: vec![Model::StrictSerializable],
            key_count: 10,
            max_txn_length: 4,
            max_writes_per_key: 16,
        }
    }
}

impl Default for Flat {
    fn default() -> Flat {
        Config::default().into()
    }
}

impl From<Flat> for Config {
    fn from(flat: Flat) -> Config {
        let Flat {
            rate,
            time_limit,
            workers,
            consistency_models,
            key_count,
            max_txn_length,
            max_writes_per_key,
        } = flat;
        let load = Load { rate, time_limit, workers };
        Config { load, consistency_models, key_count, max_txn_length, max_writes_per_key }
    }
}

impl From<Config> for Flat {
    fn from(config: Config) -> Flat {
        let Config { load, consistency_models, key_count, max_txn_length, max_writes_per_key } = config;
        let Load { rate, time_limit, workers } = load;
        Flat { rate, time_limit, workers, consistency_models, key_count, max_txn_length, max_writes_per_key }
    }
}

impl JsonSchema for Config {
    fn schema_name() -> Cow<'static, str> {
        "Transactions".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Flat::json_schema(generator)
    }
}

impl AsRef<Load> for Config {
    fn as_ref(&self) -> &Load {
        &self.load
    }
}

/// Maximum for `max_writes_per_key`. More writes make long lists, and each read of a short version depends on all later writes.
const MAX_WRITES_PER_KEY: u32 = 1_000;

impl Config {
    /// Returns the first invalid setting, as its key and a description.
    pub fn problem(&self) -> Option<(&'static str, String)> {
        let bounds = [
            ("key_count", self.key_count, 32),
            ("max_txn_length", self.max_txn_length, 100),
            ("max_writes_per_key", self.max_writes_per_key, MAX_WRITES_PER_KEY),
        ];
        let check_range = |(key, value, max): (&'static str, u32, u32)| {
            let text = || format!("{value} is not possible; write a number from 1 to {max}");
            (!(1..=max).contains(&value)).then(|| (key, text()))
        };
        let check_models = || {
            let text = "without a model, nothing would be checked; name one, such as \"strict-serializable\"";
            self.consistency_models.is_empty().then(|| ("consistency_models", text.to_owned()))
        };
        self.load.problem().or_else(|| bounds.into_iter().find_map(check_range)).or_else(check_models)
    }
}
