//! The names of tests, hosts and steps, and the address that follows from the name of a host.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Mutex;

pub(crate) use rumormill_engine::base::host_ip::to_host_ip as to_ip;
use rumormill_harness::thread_pool::lock;

/// Returns the address for a text such as `"db:5432"`, for code that takes no names.
///
/// The address of a host depends only on its name, so this also works before the host is added.
/// It lies in 10.0.0.0/8, and means nothing outside a simulation.
///
/// # Panics
/// If the text has no port.
#[track_caller]
pub fn address(host_and_port: &str) -> SocketAddr {
    if let Ok(address) = host_and_port.parse() {
        return address;
    }

    let parts = host_and_port.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let Some((host, port)) = parts else {
        panic!("{host_and_port:?} is not a host with a port; write it like \"db:5432\"")
    };
    SocketAddr::new(to_ip(host), port)
}

/// Asserts that a name can be that of a folder, and can stand in a URL.
#[track_caller]
pub(crate) fn assert_plain(name: &str, owner: &str) {
    let is_plain = name.starts_with(|c: char| c.is_ascii_alphabetic())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    assert!(
        is_plain,
        "{name:?} cannot be the name of {owner}; begin with a letter, and use only letters, digits, `-`, `_` \
         and `.`"
    );
}

/// Returns a copy that lives forever, as serde needs for the name of a variant. Each name has one copy.
pub(crate) fn intern(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());

    let mut names = lock(&NAMES);
    let interned = names.get(name).copied().unwrap_or_else(|| name.to_owned().leak());
    names.insert(interned);
    interned
}
