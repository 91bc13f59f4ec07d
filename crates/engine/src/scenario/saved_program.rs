//! The key `tested_program`: the external program from whose run a scenario was saved, so that users do not
//! replay a built-in protocol by mistake. It is used only in messages: a scenario file never starts a
//! program.

pub use rumormill_node::node::machine_settings::DiskModel;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

use crate::base::time::Span;

/// An external program in virtual time, with its options.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SavedProgram {
    /// The value of `--bin`, such as "./node.py".
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub bin: String,
    /// The value of `--system`; "." for the rumormill.toml of the working directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub system: Option<String>,
    /// The command of `--server`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server: Option<String>,
    /// The command of `--ready`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ready: Option<String>,
    /// The command of `--setup`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub setup: Option<String>,
    /// The command of `--client`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<String>,
    /// Whether the program ran with `--sockets`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sockets: bool,
    /// The disks of the nodes, if the program ran with `--disk`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk: Option<SavedDisk>,
    /// Whether the program ran with `--real-files`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub real_files: bool,
    /// Whether the program ran with `--clean-env`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub clean_env: bool,
    /// The values of `--env`: a name, or a name and a value after `=`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub env: Vec<String>,
    /// The arguments of the program, which come after `--`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub arguments: Vec<String>,
    /// A fingerprint of the names of the environment variables that the program inherited.
    /// It can explain why a later run differs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub variables: Option<String>,
}

impl SavedProgram {
    /// Returns a program without options and arguments.
    pub fn new(bin: String) -> SavedProgram {
        SavedProgram {
            bin,
            system: None,
            server: None,
            ready: None,
            setup: None,
            client: None,
            sockets: false,
            disk: None,
            real_files: false,
            clean_env: false,
            env: Vec::new(),
            arguments: Vec::new(),
            variables: None,
        }
    }
}

/// The options for the simulated disks of a program.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SavedDisk {
    /// The value of `--disk`.
    pub model: DiskModel,
    /// The value of `--disk-size`, such as "50MB".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub size: Option<String>,
    /// The value of `--disk-from`: the folder with the initial content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// The value of `--grace`: a power loss may take the writes that were acknowledged at most this long
    /// before it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grace: Option<Span>,
}

impl SavedDisk {
    /// Returns an empty disk of the default size.
    pub fn new(model: DiskModel) -> SavedDisk {
        SavedDisk { model, size: None, from: None, grace: None }
    }

    /// Returns the options for this disk as words of a command line.
    pub fn to_words(&self) -> Vec<String> {
        let mut words = vec![match self.model {
            DiskModel::Ordered => "--disk".to_owned(),
            DiskModel::Strict => "--disk=strict".to_owned(),
        }];
        words.extend(self.size.iter().map(|size| format!("--disk-size={size}")));
        words.extend(self.from.iter().map(|folder| format!("--disk-from={folder}")));
        words.extend(self.grace.iter().map(|grace| format!("--grace={grace}")));
        words
    }
}

/// Validates the value of the key `tested_program`, and discards it: the result is `None` or an error.
/// Only `--bin` can make a scenario run a program, so a file must not set `Scenario::program`.
pub(super) fn check<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    Option::<SavedProgram>::deserialize(deserializer).map(|_| None)
}
