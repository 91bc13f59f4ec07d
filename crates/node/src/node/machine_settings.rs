//! The values that a scenario passes on to the machine of a traced program.
//!
//! They are in this package because the simulator and the tracer both use them, and neither depends on the
//! other.

use serde::{Deserialize, Serialize};

/// Which states a power loss may leave on the disk of a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum DiskModel {
    /// As on ext4: changes of folders reach the disk in order, and blocks are allocated late.
    /// Pages are not torn.
    Ordered,
    /// All that POSIX permits: only a sync of its folder protects a name.
    /// Writes are torn at sectors, and appends may leave zeros.
    Strict,
}

/// An error of a name server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum LookupError {
    /// The server has failed, so getaddrinfo returns EAI_AGAIN.
    Servfail,
    /// The name does not exist, so getaddrinfo returns EAI_NONAME.
    Nxdomain,
}

/// The moment at which a connection is reset or dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ResetMoment {
    /// The connection has just opened.
    Open,
    /// One of the nodes sends data, such as a response. That data is lost.
    Send,
}
