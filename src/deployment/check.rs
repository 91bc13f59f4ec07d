//! An entry of `[checks]`: what it reads, and what it demands of that. This module runs nothing.

use schemars::JsonSchema;
use serde::Deserialize;

use super::Scalar;
use super::templates::{RequestTemplate, looks_like_request};

/// A command or a request that judges the system when it has recovered.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(try_from = "CheckKeys")]
#[schemars(with = "CheckKeys", !try_from)]
pub(crate) struct Check {
    source: Source,
    pub(crate) demand: Demand,
    pub(crate) on: Option<String>,
    pub(crate) equal: bool,
}

#[derive(Clone, Debug)]
enum Source {
    Command(String),
    /// A final request. The body of its response counts as its output.
    Request(RequestTemplate),
}

/// What the output of a check must be.
#[derive(Clone, Debug)]
pub(crate) enum Demand {
    /// Only the exit status counts.
    Nothing,
    Prints(String),
    /// It has the id of each acknowledged write once. `of` limits that to one type of request.
    OnceIn {
        of: Option<String>,
    },
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
struct CheckKeys {
    /// The shell command. Any exit status but 0 fails the run. With `prints`, it can also be a request such as "GET /stock".
    run: Option<String>,
    /// What `run` must print.
    prints: Option<Scalar>,
    /// In place of `run`: a request such as "GET /orders", or a command, that must list the id of each acknowledged write once.
    once_in: Option<String>,
    /// The writes that `once_in` looks for, such as "POST /orders". By default, all that have an id.
    of: Option<String>,
    /// The role on each of whose nodes the command runs. By default it runs once, like a client.
    on: Option<String>,
    /// Whether it must print the same on all these nodes.
    #[serde(default)]
    equal: bool,
}

impl TryFrom<CheckKeys> for Check {
    type Error = String;

    fn try_from(keys: CheckKeys) -> Result<Check, String> {
        let CheckKeys { run, prints, once_in, of, on, equal } = keys;
        let (text, demand) = match (run, prints, once_in) {
            (None, None, Some(text)) => (text, Demand::OnceIn { of }),
            (_, _, Some(_)) => {
                return Err(
                    "`once_in` has its own request or command; move `run` and `prints` to another check"
                        .to_owned(),
                );
            }
            (None, _, None) => {
                return Err("the key `run` is missing; write a command there, or use `once_in`".to_owned());
            }
            _ if of.is_some() => return Err("`of` belongs to `once_in`; remove it".to_owned()),
            (Some(text), Some(expected), None) => (text, Demand::Prints(expected.to_string())),
            (Some(text), None, None) => (text, Demand::Nothing),
        };
        let source = if looks_like_request(&text) && !matches!(demand, Demand::Nothing) {
            Source::Request(text.try_into()?)
        } else {
            Source::Command(text)
        };
        Ok(Check { source, demand, on, equal })
    }
}

impl Demand {
    /// Returns whether the output is a listing, which rumormill compares with the history.
    pub(crate) fn is_about_writes(&self) -> bool {
        match self {
            Demand::Nothing | Demand::Prints(_) => false,
            Demand::OnceIn { .. } => true,
        }
    }
}

impl Check {
    pub(crate) fn command(&self) -> Option<&String> {
        match &self.source {
            Source::Command(command) => Some(command),
            Source::Request(_) => None,
        }
    }

    pub(crate) fn request(&self) -> Option<&RequestTemplate> {
        match &self.source {
            Source::Request(template) => Some(template),
            Source::Command(_) => None,
        }
    }
}
