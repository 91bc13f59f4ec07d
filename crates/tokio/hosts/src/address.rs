//! The address that follows from the name of a host.

use std::net::SocketAddr;

pub(crate) use rumormill_engine::base::host_ip::to_host_ip as to_ip;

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
