//! The names of tests, hosts, steps and channels.

use std::collections::BTreeSet;
use std::sync::Mutex;

use rumormill_harness::thread_pool::lock;

/// Asserts that a name can be that of a folder, and can stand in a URL.
#[track_caller]
pub fn assert_plain(name: &str, owner: &str) {
    let is_plain = name.starts_with(|c: char| c.is_ascii_alphabetic())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    assert!(
        is_plain,
        "{name:?} cannot be the name of {owner}; begin with a letter, and use only letters, digits, `-`, `_` \
         and `.`"
    );
}

/// Returns a copy that lives forever, as serde needs for the name of a variant. Each name has one copy.
pub fn intern(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());

    let mut names = lock(&NAMES);
    let interned = names.get(name).copied().unwrap_or_else(|| name.to_owned().leak());
    names.insert(interned);
    interned
}
