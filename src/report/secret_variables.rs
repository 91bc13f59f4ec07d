//! Decides which of the user's environment variables may be secrets, so that reports must mask their values.

use std::ffi::OsStr;

use super::commands::{MIN_GUESSED_SECRET_BYTES, MIN_SECRET_BYTES};

/// Names of the variables that are no secrets, and whose values are often ordinary words of a report.
const PUBLIC_VARIABLES: &str = "USER LOGNAME LANG TZ CARGO_PKG_* CARGO_CRATE_NAME CARGO_BIN_NAME RUSTUP_TOOLCHAIN* \
    GITHUB_JOB GITHUB_WORKFLOW GITHUB_REPOSITORY* CI_COMMIT_* CI_JOB_NAME* CI_PROJECT_*";

/// The words in the name of a variable that make even a short value a secret.
const SECRET_WORDS: [&str; 4] = ["PASS", "SECRET", "TOKEN", "KEY"];

/// Returns whether a name is one of these words. A `*` at the end of one stands for any text.
pub(crate) fn is_listed(name: &OsStr, patterns: &str) -> bool {
    patterns.split(' ').any(|pattern| match pattern.strip_suffix('*') {
        Some(prefix) => name.as_encoded_bytes().starts_with(prefix.as_bytes()),
        None => name == pattern,
    })
}

/// Returns the values of these variables of the user that may be secrets: all but short ones, paths of this
/// machine, and those that are known to be public.
#[expect(clippy::disallowed_methods, reason = "the values only decide what reports mask")]
pub(crate) fn list_secret_values(names: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut secrets = Vec::new();
    for name in names.into_iter().filter(|name| !is_listed(name.as_ref(), PUBLIC_VARIABLES)) {
        let Ok(value) = std::env::var(&name) else { continue };
        let is_named_secret = SECRET_WORDS.iter().any(|word| name.to_uppercase().contains(word));
        let min_bytes = if is_named_secret { MIN_SECRET_BYTES } else { MIN_GUESSED_SECRET_BYTES };
        let is_path = std::env::split_paths(&value).any(|path| path.is_absolute() && path.exists());
        if value.len() >= min_bytes && !is_path {
            secrets.push(value);
        }
    }
    secrets
}
