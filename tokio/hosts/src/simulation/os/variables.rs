//! The environment variables that one process has set or removed. It sees the real values of all others.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{CStr, CString};
use std::sync::Mutex;

use rumormill_engine::base::thread_pool::lock;

#[derive(Default)]
pub(crate) struct Variables(BTreeMap<Vec<u8>, Option<&'static CStr>>);

impl Variables {
    /// Returns `None` if the real variable applies, and `Some(None)` if it was removed.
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
