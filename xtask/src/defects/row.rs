//! A published failure, with its system file, the version or setting that fails, and its control.

/// The name of a control that differs only in its faults. Its replay has a kill in place of each crash.
pub(super) const NO_POWER_LOSS: &str = "no power loss";

/// How the makers of a server regard a failure.
pub(super) enum Kind {
    FixedDefect,
    /// Users have reported it, and no fixed version was tried.
    Reported,
    /// The server's manual describes the behaviour.
    Documented,
}

/// A published failure.
pub(super) struct Row {
    pub(super) title: &'static str,
    pub(super) source: &'static str,
    pub(super) kind: Kind,
    /// A file in examples/servers.
    pub(super) system: &'static str,
    pub(super) failing: Variant,
    pub(super) control: Option<Variant>,
    /// The kinds of problems by which the failure shows, as reports name them.
    pub(super) problems: &'static [&'static str],
    /// What the files have because the failure is known.
    pub(super) knowledge: &'static str,
}

impl Row {
    pub(super) fn is_published(&self, problem: &str) -> bool {
        self.problems.contains(&problem)
    }
}

/// A version or a setting of a server.
pub(super) struct Variant {
    pub(super) name: &'static str,
    /// Assignments before the command.
    pub(super) variables: &'static str,
    /// Options at the end of the command.
    pub(super) options: &'static str,
}

pub(super) const fn version(name: &'static str, variables: &'static str) -> Variant {
    Variant { name, variables, options: "" }
}

pub(super) const fn setting(name: &'static str, options: &'static str) -> Variant {
    Variant { name, variables: "", options }
}
