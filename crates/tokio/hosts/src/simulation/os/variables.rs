//! The environment variables of one process: its own, and a few real ones.
//!
//! It sees no other real one, because a password would end up in diagrams and in the files of a run.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{CStr, CString};
use std::sync::Mutex;

use rumormill_harness::thread_pool::lock;

/// The real variables that a host sees. They configure logs and backtraces, or name public folders.
const HARMLESS: [&str; 11] = [
    "CARGO_MANIFEST_DIR",
    "NO_COLOR",
    "PATH",
    "RUST_BACKTRACE",
    "RUST_LIB_BACKTRACE",
    "RUST_LOG",
    "RUST_MIN_STACK",
    "SSL_CERT_DIR",
    "SSL_CERT_FILE",
    "TERM",
    "TMPDIR",
];

pub(super) fn is_harmless(name: &str) -> bool {
    HARMLESS.contains(&name) || name.starts_with("RUMORMILL_")
}

#[derive(Default)]
pub(crate) struct Variables(BTreeMap<Vec<u8>, Option<&'static CStr>>);

impl Variables {
    /// Returns `None` if the process has no such variable of its own, and `Some(None)` if it was removed.
    pub(super) fn find(&self, name: &[u8]) -> Option<Option<&'static CStr>> {
        self.0.get(name).copied()
    }

    pub(crate) fn set(&mut self, name: &[u8], value: Option<&CStr>) {
        self.0.insert(name.to_owned(), value.map(intern));
    }
}

/// Returns a copy that lives forever, because C code may keep the result of `getenv` in a static.
fn intern(value: &CStr) -> &'static CStr {
    static VALUES: Mutex<BTreeSet<&CStr>> = Mutex::new(BTreeSet::new());

    let mut values = lock(&VALUES);
    let interned = values.get(value).copied().unwrap_or_else(|| Box::leak(CString::from(value).into()));
    values.insert(interned);
    interned
}
