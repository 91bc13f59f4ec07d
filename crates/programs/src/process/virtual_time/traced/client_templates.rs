//! Starts client programs, as forks of templates where that is possible.

use std::sync::{Arc, Mutex};

use rumormill_linux::Incarnation;
use rumormill_node::base::hash::IndexMap;

use super::fork_server::ForkServer;
use super::{Invocation, TracedProcess};
use crate::process::lock;
use crate::process::virtual_time::StartError;

/// Maximum number of scripts that get a fork server.
/// Each server is a thread, and each of its templates a process.
const MAX_FORK_SERVERS: usize = 32;

/// A fork server for each list of the shell's arguments.
/// They differ in the variables that they set, which a fork cannot change.
#[derive(Debug, Default)]
pub(crate) struct ClientTemplates(Mutex<IndexMap<Vec<String>, Option<Arc<ForkServer>>>>);

impl ClientTemplates {
    /// Returns a process of `shell`.
    pub(crate) fn spawn(
        &self,
        shell: &Invocation,
        incarnation: Incarnation,
    ) -> Result<TracedProcess, StartError> {
        let server = {
            let mut servers = lock(&self.0);
            let has_room = servers.len() < MAX_FORK_SERVERS || servers.contains_key(&shell.program.args);
            let start = || ForkServer::start(shell).map(Arc::new);
            has_room.then(|| servers.entry(shell.program.args.clone()).or_insert_with(start).clone())
        };
        let fork = server.flatten().and_then(|server| server.fork(incarnation));
        fork.map_or_else(|| TracedProcess::spawn(shell, incarnation, None), Ok)
    }
}
