//! The errors of a data folder.

use std::io;
use std::path::{Path, PathBuf};

use crate::node::missing_durable::describe_missing_durable;

/// The reason why a state cannot be loaded or stored.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages explain the fields")]
pub enum DataError {
    /// The node has a durable state or files, but neither a folder nor the permission to do without one.
    #[error(
        "the node has a durable state, which a restart would lose; serve it with `serve_in_folder`, or accept the loss with `Stdio::in_memory`"
    )]
    NoFolder,
    /// Another process has locked the folder.
    #[error("{folder}: another process uses this folder; stop it, or give each node a folder of its own")]
    InUse { folder: PathBuf },
    /// The file is not what a store has written.
    #[error(
        "{file}: the file is damaged ({reason}); restore it, or move it away to start as a node that has lost its disk"
    )]
    Damaged { file: PathBuf, reason: String },
    /// A later version has written the file.
    #[error("{file}: this version cannot read format {format}; use the version that wrote the file")]
    UnknownFormat { file: PathBuf, format: u64 },
    /// The state is that of another protocol, node or cluster.
    #[error("{file}: this is the state of {stored}, not of {given}; choose another folder")]
    OtherOwner { file: PathBuf, stored: String, given: String },
    /// The cluster has new members, and the node was not told that it may grow.
    #[error(
        "{file}: this is the state of a cluster without {added}; if the protocol is safe with new members, allow them with `serve --grow`, or in Rust with `allow_growth`"
    )]
    HasGrown { file: PathBuf, added: String },
    /// The file is intact, but the type of the state has changed.
    #[error("{file}: the state does not fit the node's type `Durable`: {reason}")]
    OtherType { file: PathBuf, reason: String },
    /// JSON cannot hold the state.
    #[error("the durable state `{type_name}` cannot be stored as JSON: {reason}")]
    NotSerializable { type_name: &'static str, reason: String },
    /// The node implements neither `durable` nor `to_durable`.
    #[error("{}", describe_missing_durable(type_name))]
    MissingMethod { type_name: &'static str },
    /// The operating system has reported an error.
    #[error("{path}: {problem}: {error}")]
    Io { path: PathBuf, problem: &'static str, error: io::Error },
}

impl DataError {
    /// Returns a function that adds a path and a problem, such as "cannot be read", to an error.
    pub(super) fn io(path: &Path, problem: &'static str) -> impl FnOnce(io::Error) -> DataError {
        move |error| DataError::Io { path: path.to_owned(), problem, error }
    }
}
