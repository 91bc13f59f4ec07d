//! The built-in scenarios. They are compiled into the program, so that `run quickstart` works in any folder.

/// A built-in scenario.
pub struct Builtin {
    /// The name of its file, without `.json`.
    pub name: &'static str,
    /// The content of that file.
    pub text: &'static str,
}

macro_rules! builtin {
    ($($name:literal),* $(,)?) => {
        &[$(Builtin { name: $name, text: include_str!(concat!($name, ".json")) }),*]
    };
}

/// All built-in scenarios. Each is a file in this folder.
pub const ALL: &[Builtin] = builtin![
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

/// Returns the names of all built-in scenarios.
pub fn names() -> Vec<&'static str> {
    ALL.iter().map(|builtin| builtin.name).collect()
}
