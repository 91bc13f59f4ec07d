//! The names of keys, outcomes, errors and operations that a history may use, and the user's own names for
//! them. Case never matters.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rumormill_node::node::ErrorCode;

/// What a key of an entry stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Field {
    Process,
    Type,
    Function,
    Key,
    Value,
    Result,
    From,
    To,
    Node,
    Error,
    Index,
    Time,
    Start,
    End,
    Final,
}

/// The known keys. If an entry has two for one field, the earlier one counts.
const KEYS: [(&str, Field); 22] = [
    ("process", Field::Process),
    ("type", Field::Type),
    ("f", Field::Function),
    ("value", Field::Value),
    ("time", Field::Time),
    ("index", Field::Index),
    ("client", Field::Process),
    ("op", Field::Function),
    ("key", Field::Key),
    ("start", Field::Start),
    ("end", Field::End),
    ("outcome", Field::Type),
    ("status", Field::Type),
    ("input", Field::Value),
    ("result", Field::Result),
    ("output", Field::Result),
    ("from", Field::From),
    ("to", Field::To),
    ("node", Field::Node),
    ("error", Field::Error),
    ("final", Field::Final),
    ("final?", Field::Final),
];

/// The operations that only read.
pub(super) const READS: [&str; 3] = ["read", "get", "r"];
/// The operations whose response says only whether they took effect.
pub(super) const UPDATES: [&str; 9] =
    ["write", "put", "set", "w", "cas", "acquire", "release", "add", "broadcast"];
/// The remaining operations and steps of transactions.
const OTHER_OPERATIONS: [&str; 4] = ["txn", "append", "generate", "echo"];

/// The errors that show the state of a key, with Maelstrom's names, and one that shows nothing.
const ERRORS: [(&str, ErrorCode); 3] = [
    ("key-does-not-exist", ErrorCode::KeyDoesNotExist),
    ("precondition-failed", ErrorCode::PreconditionFailed),
    ("abort", ErrorCode::Abort),
];

/// Returns the error with this number or name. Only the letters and digits of a name count.
fn find_error(name: &str) -> Option<ErrorCode> {
    let simplify = |name: &str| name.replace(|c: char| !c.is_alphanumeric(), "").to_ascii_lowercase();
    let is_meant = |(known, code): &(&str, ErrorCode)| {
        name.parse() == Ok(code.number()) || simplify(known) == simplify(name)
    };
    ERRORS.into_iter().find(is_meant).map(|(_, code)| code)
}

/// The types of entries, as in Jepsen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EntryType {
    Invoke,
    Ok,
    Fail,
    Info,
}

impl EntryType {
    pub(super) fn from_name(name: &str) -> Option<EntryType> {
        use EntryType::{Fail, Info, Invoke, Ok};
        let types = [
            ("invoke", Invoke),
            ("ok", Ok),
            ("fail", Fail),
            ("info", Info),
            ("unknown", Info),
            ("timeout", Info),
        ];

        types
            .into_iter()
            .find(|(known, _)| known.eq_ignore_ascii_case(name))
            .map(|(_, entry_type)| entry_type)
    }
}

/// A name in a file with the name that it stands for, written as `put-item=add`.
#[derive(Clone, Debug)]
pub(crate) struct Rename {
    from: String,
    to: String,
    target: Target,
    /// Whether the name has been found in the file. clap needs a value that threads can share.
    is_used: Arc<AtomicBool>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Target {
    /// A key, which is dropped if it has no field.
    Key(Option<Field>),
    Type(EntryType),
    Error(ErrorCode),
    Operation,
}

impl FromStr for Rename {
    type Err = String;

    fn from_str(text: &str) -> Result<Rename, String> {
        let (from, to) = text.rsplit_once('=').ok_or("write YOURS=OURS, such as put-item=add")?;
        let [from, to] = [from, to].map(|name| name.trim().trim_start_matches(':').to_ascii_lowercase());
        let operations = [&READS[..], &UPDATES, &OTHER_OPERATIONS].concat();
        let field = KEYS.iter().find(|(key, _)| *key == to).map(|(_, field)| *field);
        let target = if field.is_some() || to.is_empty() {
            Target::Key(field)
        } else if let Some(entry_type) = EntryType::from_name(&to) {
            Target::Type(entry_type)
        } else if let Some(code) = find_error(&to) {
            Target::Error(code)
        } else if operations.contains(&to.as_str()) {
            Target::Operation
        } else {
            return Err(format!(
                "`{to}` is unknown. The keys are {}; the outcomes are invoke, ok, fail and info; the errors are {}; the operations are {}",
                KEYS.map(|(key, _)| key).join(", "),
                ERRORS.map(|(name, _)| name).join(", "),
                operations.join(", ")
            ));
        };

        Ok(Rename { from, to, target, is_used: Arc::default() })
    }
}

impl fmt::Display for Rename {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.from, self.to)
    }
}

/// What a key of the file means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KeyMeaning {
    /// Of two keys for one field, that with the lower rank counts.
    Known {
        field: Field,
        rank: usize,
    },
    Unknown,
    /// The user has said to ignore it.
    Dropped,
}

/// The known names, together with those of the user.
#[derive(Clone, Copy)]
pub(super) struct Names<'a>(pub(super) &'a [Rename]);

impl<'a> Names<'a> {
    fn find<T>(self, name: &str, select: impl Fn(&'a Rename) -> Option<T>) -> Option<T> {
        let mut renames = self.0.iter().filter(|rename| rename.from.eq_ignore_ascii_case(name));
        renames.find_map(|rename| select(rename).inspect(|_| rename.is_used.store(true, Ordering::Relaxed)))
    }

    pub(super) fn look_up_key(self, key: &str) -> KeyMeaning {
        let renamed = self.find(key, |rename| match rename.target {
            Target::Key(Some(field)) => Some(KeyMeaning::Known { field, rank: 0 }),
            Target::Key(None) => Some(KeyMeaning::Dropped),
            Target::Type(_) | Target::Error(_) | Target::Operation => None,
        });

        let known = || {
            let position = KEYS.iter().position(|(known, _)| known.eq_ignore_ascii_case(key))?;
            let (known, field) = KEYS[position];
            Some(KeyMeaning::Known { field, rank: 1 + position + if known == key { 0 } else { KEYS.len() } })
        };
        renamed.or_else(known).unwrap_or(KeyMeaning::Unknown)
    }

    pub(super) fn look_up_type(self, name: &str) -> Option<EntryType> {
        let renamed = self.find(name, |rename| match rename.target {
            Target::Type(entry_type) => Some(entry_type),
            Target::Key(_) | Target::Error(_) | Target::Operation => None,
        });
        renamed.or_else(|| EntryType::from_name(name))
    }

    pub(super) fn look_up_error(self, name: &str) -> Option<ErrorCode> {
        let renamed = self.find(name, |rename| match rename.target {
            Target::Error(code) => Some(code),
            Target::Key(_) | Target::Type(_) | Target::Operation => None,
        });
        renamed.or_else(|| find_error(name))
    }

    /// Returns our name for an operation, if the user has given one.
    pub(super) fn rename_operation(self, name: &str) -> Option<&'a str> {
        self.find(name, |rename| (rename.target == Target::Operation).then_some(rename.to.as_str()))
    }

    pub(super) fn has_name_for_invoke(self) -> bool {
        self.0.iter().any(|rename| rename.target == Target::Type(EntryType::Invoke))
    }

    /// Returns a warning for each of the user's names that has not been looked up.
    pub(super) fn describe_unused(self) -> impl Iterator<Item = String> {
        let unused = self.0.iter().filter(|rename| !rename.is_used.load(Ordering::Relaxed));
        unused.map(|rename| format!("--rename {rename} has no effect, because no entry has this name"))
    }
}
