//! The options `--log-stderr`, `--logs`, `--log-net-send` and `--log-net-recv` of all commands that run
//! nodes.

use std::borrow::Cow;
use std::path::PathBuf;

use rumormill_engine::watch::log_sink::LineKind;
use rumormill_programs::report::node_logs::{LogSettings, LoggedRuns};

use super::Failure;
use super::tested_program::note_unused;
use crate::registry::Protocols;

const LOGS: &str = "Logs of the nodes";

#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct LogArgs {
    /// Print what the nodes log, with the time and the node: the stderr of programs, and the notes of Rust
    /// nodes.
    #[arg(long, help_heading = LOGS)]
    log_stderr: bool,
    /// Print each message that a node sends.
    #[arg(long, help_heading = LOGS)]
    log_net_send: bool,
    /// Print each message that a node receives.
    #[arg(long, help_heading = LOGS)]
    log_net_recv: bool,
    /// Write what the nodes log into this folder: n0.log and so on, and timeline.txt with all lines and their
    /// times. With several seeds, each run has its own subfolder.
    #[arg(long, value_name = "DIR", help_heading = LOGS)]
    logs: Option<PathBuf>,
}

impl LogArgs {
    /// Returns what the options ask for.
    /// Creates the folder, so that an unusable one is reported before any run.
    pub(super) fn to_settings(&self) -> Result<LogSettings, Failure> {
        if let Some(folder) = &self.logs {
            let context = format!("--logs {}: the folder cannot be created", folder.display());
            std::fs::create_dir_all(folder).map_err(|error| Failure::io(&context, &error))?;
        }

        let kinds = [
            self.log_stderr.then_some(LineKind::Log),
            self.log_net_send.then_some(LineKind::Sent),
            self.log_net_recv.then_some(LineKind::Received),
        ];
        let printed = kinds.into_iter().flatten().collect();
        Ok(LogSettings { printed, folder: self.logs.clone(), prefix: String::new() })
    }

    /// Returns a registry whose protocols log these runs.
    pub(super) fn apply_to(
        &self,
        protocols: Cow<'_, Protocols>,
        runs: LoggedRuns,
    ) -> Result<Protocols, Failure> {
        let settings = self.to_settings()?;
        Ok(protocols.into_owned().map(|protocol| settings.attach(protocol, runs)))
    }

    /// Prints a note for each given option, for an input that is not run.
    pub(super) fn note_unused(&self, reason: &str) {
        let options = [
            ("--log-stderr", self.log_stderr),
            ("--log-net-send", self.log_net_send),
            ("--log-net-recv", self.log_net_recv),
            ("--logs", self.logs.is_some()),
        ];
        note_unused(&options, reason);
    }
}
