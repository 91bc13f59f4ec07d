//! An entry of `[checks]`: what it reads, and what it demands of that. This module runs nothing.

use schemars::JsonSchema;
use serde::Deserialize;

use super::Scalar;
use super::http::{KIND_SEPARATOR, Layout, Selector};
use super::templates::{RequestTemplate, looks_like_request};

/// A command or a request that judges the system when it has recovered.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(try_from = "CheckKeys")]
#[schemars(with = "CheckKeys", !try_from)]
pub struct Check {
    source: Source,
    pub demand: Demand,
    pub layout: Layout,
    pub on: Option<String>,
    pub equal: bool,
}

#[derive(Clone, Debug)]
enum Source {
    Command(String),
    /// A final request. The body of its response counts as its output.
    Request(Box<RequestTemplate>),
}

/// What the output of a check must be.
#[derive(Clone, Debug)]
pub enum Demand {
    /// Only the exit status counts.
    Nothing,
    Prints(String),
    /// It has the id of each acknowledged write once. `of` limits that to some types of request.
    OnceIn {
        of: Option<Vec<String>>,
    },
    /// For each key, it has the id of a write that can have been the last.
    LatestIn {
        of: Option<Vec<String>>,
    },
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
struct CheckKeys {
    /// The shell command. Any exit status but 0 fails the run.
    /// With `prints` or `equal`, it can also be a request such as "GET /stock".
    run: Option<String>,
    /// What `run` must print.
    prints: Option<Scalar>,
    /// In place of `run`: a request such as "GET /orders", or a command, that must list the id of each
    /// acknowledged write once.
    once_in: Option<String>,
    /// In place of `run`: a request such as "GET /settings/$KEY", or a command, that must show the id of the
    /// last write to each key.
    latest_in: Option<String>,
    /// The writes that the check looks for, such as "POST /orders", or a list of them.
    /// By default, those that it lists in a run without faults.
    of: Option<Kinds>,
    /// Where the listing has the id of each record, such as "$.items[*].title".
    ids: Option<Selector>,
    /// Where a page has the link to the next one, such as "$.next". By default, in the header Link.
    next: Option<Selector>,
    /// The role on each of whose nodes the command runs. By default it runs once, like a client.
    on: Option<String>,
    /// Whether it must print the same on all these nodes.
    #[serde(default)]
    equal: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a request such as \"POST /orders\", or a list of them")]
#[schemars(inline)]
enum Kinds {
    One(String),
    Several(Vec<String>),
}

impl TryFrom<CheckKeys> for Check {
    type Error = String;

    fn try_from(keys: CheckKeys) -> Result<Check, String> {
        let CheckKeys { run, prints, once_in, latest_in, of, ids, next, on, equal } = keys;
        let of = match of {
            None => None,
            Some(Kinds::One(kind)) => Some(vec![kind]),
            Some(Kinds::Several(kinds)) if kinds.is_empty() => {
                return Err("`of` is empty; name a write in it, or remove it".to_owned());
            }
            Some(Kinds::Several(kinds)) => Some(kinds),
        };

        let (text, demand) = match (run, prints, once_in, latest_in) {
            (None, None, Some(text), None) => (text, Demand::OnceIn { of }),
            (None, None, None, Some(text)) => (text, Demand::LatestIn { of }),
            (_, _, Some(_), Some(_)) => {
                return Err(
                    "write either `once_in` or `latest_in`; move the other to a check of its own".to_owned()
                );
            }
            (_, _, Some(_), None) | (_, _, None, Some(_)) => {
                return Err(
                    "`once_in` and `latest_in` have their own request or command; move `run` and `prints` to another check"
                        .to_owned(),
                );
            }
            (None, _, None, None) => {
                return Err("the key `run` is missing; write a command there, or use `once_in`".to_owned());
            }
            _ if of.is_some() => {
                return Err("`of` belongs to `once_in` and `latest_in`; remove it".to_owned());
            }
            (Some(text), Some(expected), None, None) => (text, Demand::Prints(expected.to_string())),
            (Some(text), None, None, None) => (text, Demand::Nothing),
        };

        let source = match demand {
            _ if !looks_like_request(&text) => Source::Command(text),
            // GET is also the name of a program.
            Demand::Nothing => match text.clone().try_into() {
                Ok(template) if equal => Source::Request(Box::new(template)),
                Ok(_) | Err(_) => Source::Command(text),
            },
            Demand::Prints(_) | Demand::OnceIn { .. } | Demand::LatestIn { .. } => {
                Source::Request(Box::new(text.try_into()?))
            }
        };

        Ok(Check { source, demand, layout: Layout { ids, next }, on, equal })
    }
}

impl Demand {
    /// Returns whether the output is a listing, which rumormill compares with the history.
    pub fn is_about_writes(&self) -> bool {
        match self {
            Demand::Nothing | Demand::Prints(_) => false,
            Demand::OnceIn { .. } | Demand::LatestIn { .. } => true,
        }
    }
}

impl Check {
    /// Returns the types of the writes that it looks for, if it names them.
    pub fn of(&self) -> Option<&[String]> {
        match &self.demand {
            Demand::OnceIn { of } | Demand::LatestIn { of } => of.as_deref(),
            Demand::Nothing | Demand::Prints(_) => None,
        }
    }

    /// Returns whether `of` names the writes of a request or a flow, or one of them.
    pub fn names(&self, kind: &str) -> bool {
        let is_named = |named: &String| named == kind || kind.split(KIND_SEPARATOR).any(|step| step == named);
        self.of().unwrap_or_default().iter().any(is_named)
    }

    pub fn command(&self) -> Option<&String> {
        match &self.source {
            Source::Command(command) => Some(command),
            Source::Request(_) => None,
        }
    }

    pub fn request(&self) -> Option<&RequestTemplate> {
        match &self.source {
            Source::Request(template) => Some(template),
            Source::Command(_) => None,
        }
    }
}
