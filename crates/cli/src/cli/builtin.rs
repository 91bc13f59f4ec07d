//! The built-in scenarios. They are compiled into the program, so that `run quickstart` works in any folder.

/// A built-in scenario: its name and the text of its file.
pub(super) struct Builtin {
    pub(super) name: &'static str,
    pub(super) text: &'static str,
}

macro_rules! builtin {
    ($($name:literal),* $(,)?) => {
        &[$(Builtin { name: $name, text: include_str!(concat!("../../scenarios/", $name, ".json")) }),*]
    };
}

/// All built-in scenarios. Each is a file in `scenarios/`.
pub(super) const ALL: &[Builtin] = builtin![
    "quickstart",
    "partition-heals",
    "crash-and-wipe",
    "one-way-cut",
    "lossy-without-repair",
    "two-losses",
    "thousand-nodes",
    "star-flood",
    "counter-survives",
    "counter-in-seq-kv",
    "within-400ms",
    "failure-detector",
    "mesh",
];

pub(super) fn names() -> Vec<&'static str> {
    ALL.iter().map(|builtin| builtin.name).collect()
}
