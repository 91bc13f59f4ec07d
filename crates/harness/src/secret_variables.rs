//! Decides which of the user's environment variables may be secrets, so that reports must mask their values.

use std::ffi::OsStr;

use crate::output::print_note;

/// Minimum length of a value that is masked, in bytes. A shorter one is a part of too many other words.
pub const MIN_SECRET_BYTES: usize = 4;
/// Minimum length of a cookie or a passed-on variable that counts as a secret, in bytes.
/// Shorter ones are settings, such as a language or `test`.
pub const MIN_GUESSED_SECRET_BYTES: usize = 8;

/// Names of the variables that are no secrets, and whose values are often ordinary words of a report.
const PUBLIC_VARIABLES: &str = "USER LOGNAME LANG TZ CARGO_PKG_* CARGO_CRATE_NAME CARGO_BIN_NAME RUSTUP_TOOLCHAIN* \
    GITHUB_JOB GITHUB_WORKFLOW GITHUB_REPOSITORY* CI_COMMIT_* CI_JOB_NAME* CI_PROJECT_*";

/// The words in the name of a variable that make even a short value a secret.
const SECRET_WORDS: [&str; 4] = ["PASS", "SECRET", "TOKEN", "KEY"];

/// Returns whether a name is one of these words. A `*` at the end of one stands for any text.
pub fn is_listed(name: &OsStr, patterns: &str) -> bool {
    patterns.split(' ').any(|pattern| match pattern.strip_suffix('*') {
        Some(prefix) => name.as_encoded_bytes().starts_with(prefix.as_bytes()),
        None => name == pattern,
    })
}

/// Returns the values of these variables of the user that may be secrets: all but short ones, paths of this
/// machine, and those that are known to be public.
#[expect(clippy::disallowed_methods, reason = "the values only decide what reports mask")]
pub fn list_secret_values(names: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut secrets = Vec::new();
    for name in names.into_iter().filter(|name| !is_listed(name.as_ref(), PUBLIC_VARIABLES)) {
        let Ok(value) = std::env::var(&name) else { continue };
        let min_bytes = if is_named_secret(&name) { MIN_SECRET_BYTES } else { MIN_GUESSED_SECRET_BYTES };
        let is_path = std::env::split_paths(&value).any(|path| path.is_absolute() && path.exists());
        if value.len() >= min_bytes && !is_path {
            secrets.push(value);
        }
    }
    secrets
}

fn is_named_secret(name: &str) -> bool {
    SECRET_WORDS.iter().any(|word| name.to_uppercase().contains(word))
}

/// Replaces the secrets among all variables of this program with stars, in the bytes of a report or a file.
pub fn mask_bytes(bytes: &mut [u8]) {
    for secret in list_own_secrets() {
        mask_secret(bytes, &secret);
    }
}

/// Returns the secrets among all variables of this program.
///
/// Only a telling name or an address with a login makes a secret here. Most other variables have never
/// reached the code, and their values may be ordinary words of the report, such as the name of a host.
fn list_own_secrets() -> Vec<String> {
    let mut names = Vec::new();
    for (name, value) in std::env::vars_os() {
        let has_login = value.to_string_lossy().split_once("://").is_some_and(|(_, rest)| rest.contains('@'));
        names.extend(name.into_string().ok().filter(|name| has_login || is_named_secret(name)));
    }

    let mut secrets = list_secret_values(names);
    // Stars in place of a number or a keyword would damage a file with JSON.
    secrets.retain(|secret| secret.len() > "false".len() && secret.contains(char::is_alphabetic));
    secrets
}

/// Replaces each occurrence of a secret with stars. A text may end early in an ellipsis, so the beginning of
/// the secret before one is masked, too.
fn mask_secret(bytes: &mut [u8], secret: &str) {
    // Unlike a loop over the bytes, this search is fast without the optimiser.
    let head: String = secret.chars().take(MIN_GUESSED_SECRET_BYTES).collect();
    let mut starts = Vec::new();
    let mut offset = 0;
    for chunk in bytes.utf8_chunks() {
        starts.extend(chunk.valid().match_indices(&head).map(|(start, _)| offset + start));
        offset += chunk.valid().len() + chunk.invalid().len();
    }

    for start in starts {
        let length = bytes[start..].iter().zip(secret.as_bytes()).take_while(|(a, b)| a == b).count();
        let rest = &bytes[start + length..];
        let is_cut = rest.starts_with("…".as_bytes()) || rest.starts_with(b"..");
        if length == secret.len() || is_cut {
            bytes[start..start + length].fill(b'*');
        }
    }
}

/// Prints a note that quotes the tested code, which may have read a secret from the list of all variables.
pub fn print_masked_note(text: &str) {
    print_note(&mask_text(text));
}

/// Returns a text in which the secrets among all variables of this program are replaced with stars.
pub fn mask_text(text: &str) -> String {
    let mut bytes = text.as_bytes().to_vec();
    mask_bytes(&mut bytes);
    String::from_utf8_lossy(&bytes).into_owned()
}
