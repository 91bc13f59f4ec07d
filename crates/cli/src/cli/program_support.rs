//! Whether this build can run external programs, and what help and errors say if it cannot.
//!
//! That needs Unix and the feature `cli`. A crate from `new --crate` has only the feature `commands`.

use clap::error::{ContextKind, ErrorKind};

use super::Failure;

/// Whether this build has the code that runs external programs.
pub(super) const CAN_RUN_PROGRAMS: bool = cfg!(all(unix, feature = "programs"));

/// How to get a build that runs external programs.
const REMEDY: &str = if cfg!(unix) {
    "To test programs and services, too, change your Cargo.toml:\n\
     remove `default-features` from the dependency `rumormill-cli`,\n\
     or replace the feature \"commands\" of `rumormill` with \"cli\"."
} else {
    "Programs and services need Unix. On Windows, use WSL."
};

/// Returns the error for an option, a command or a file that this build cannot use.
pub(super) fn reject(name: &str) -> Failure {
    Failure::usage(format!("{name}: this build tests only nodes in Rust.\n{REMEDY}"))
}

/// Returns a better error than clap's if the unknown command or option exists in other builds.
pub(super) fn explain_unknown_word(error: &clap::Error) -> Option<Failure> {
    let (context, name) = match error.kind() {
        ErrorKind::InvalidSubcommand => (ContextKind::InvalidSubcommand, "exercise"),
        ErrorKind::UnknownArgument => (ContextKind::InvalidArg, "--exec"),
        _ => return None,
    };

    let word = error.get(context)?.to_string();
    (!CAN_RUN_PROGRAMS && word == name).then(|| reject(name))
}

/// Returns a text of the help, followed by a paragraph on what this build lacks, if it lacks anything.
pub(super) fn append_note(text: &str) -> String {
    if CAN_RUN_PROGRAMS {
        return text.to_owned();
    }
    format!(
        "{text}\n\nThis build tests only nodes in Rust, without --bin, system files and `exercise`.\n{REMEDY}"
    )
}
