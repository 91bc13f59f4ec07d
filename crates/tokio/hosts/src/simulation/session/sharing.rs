//! What hosts share with the test program and the real machine, and the words for it in a report.
//!
//! A correct test may do all of this, so nothing here fails a test. But each can hide a bug, so a pass
//! names it.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Mutex;

use rumormill_harness::thread_pool::lock;
use rumormill_node::base::text::printable;

use super::linked_crates::is_linked;

pub(crate) mod handoffs;
pub(crate) mod real_paths;

use handoffs::Handoffs;
use real_paths::RealPaths;

/// Maximum number of paths that a finding lists.
const MAX_LISTED_PATHS: usize = 5;

pub(crate) struct Sharing {
    pub(crate) real_paths: RealPaths,
    pub(crate) handoffs: Handoffs,
    /// The names of the real variables that hosts have asked for in vain.
    pub(crate) hidden_variables: Mutex<BTreeSet<String>>,
}

/// Something outside the simulation on which the runs of a test have depended.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Finding {
    /// A host works with a thread that belongs to no host. One of the two has done so in this function.
    OutsideThread { host: &'static str, function: Option<String> },
    /// The names of real variables that hosts have asked for in vain.
    HiddenVariables(Vec<String>),
    /// Real paths that hosts do not see, because a real run has left them.
    Leftovers(Vec<PathBuf>),
    /// Real files that hosts have looked at, apart from those of the operating system.
    RealFiles(Vec<PathBuf>),
    /// Real paths that hosts have seen appear or disappear.
    ChangedPaths(Vec<PathBuf>),
    /// Real folders that have disappeared, and that hosts still see.
    RemovedFolders(Vec<PathBuf>),
    /// The program contains rustix, and was built without the flag that makes it call the C library.
    RawRustix,
}

impl Sharing {
    pub(super) fn new(leftovers: &BTreeSet<PathBuf>) -> Sharing {
        Sharing {
            real_paths: RealPaths::new(leftovers),
            handoffs: Handoffs::default(),
            hidden_variables: Mutex::default(),
        }
    }

    /// Returns the findings. Each may explain a failure.
    pub(crate) fn list_for_failure(&self) -> Vec<Finding> {
        let mut findings = Vec::from_iter(self.handoffs.find_outside_thread());
        findings.extend(self.real_paths.list_findings());

        let variables = lock(&self.hidden_variables);
        if !variables.is_empty() {
            findings.push(Finding::HiddenVariables(variables.iter().cloned().collect()));
        }
        if cfg!(not(rustix_use_libc)) && is_linked("rustix") {
            findings.push(Finding::RawRustix);
        }
        findings
    }

    /// Returns the lines that a pass adds. Each begins with a line break.
    pub(crate) fn describe_for_pass(&self) -> String {
        let mut text = String::new();
        for finding in self.list_for_failure() {
            let label = match finding {
                Finding::OutsideThread { .. } | Finding::ChangedPaths(_) | Finding::RawRustix => "warning",
                Finding::HiddenVariables(_) | Finding::Leftovers(_) | Finding::RealFiles(_) => "note",
                Finding::RemovedFolders(_) => continue,
            };
            text += &format!("\n{label}: {}", finding.describe());
        }
        text
    }
}

impl Finding {
    pub(super) fn describe(&self) -> String {
        match self {
            Finding::OutsideThread { host, function } => format!(
                "{host} hands work to a thread that was started outside it, such as a global pool{}. That \
                 thread has the real disk, network and clock, and no fault reaches it. Unless it only logs \
                 or computes, start it inside the host",
                function.as_ref().map_or_default(|name| format!(" (see {})", printable(name)))
            ),
            Finding::HiddenVariables(names) => format!(
                "its hosts have asked for {}, but do not see real variables. If they need one, give it to \
                 them with `.variable`",
                printable(&names.join(", "))
            ),
            Finding::Leftovers(paths) => format!(
                "its hosts do not see {}, because they create their own. If they should read one, call \
                 `sim.real_path(path)`",
                list_paths("path", paths)
            ),
            Finding::RealFiles(paths) => format!("its hosts have found {}", list_paths("file", paths)),
            Finding::ChangedPaths(paths) => format!(
                "something outside the hosts, such as another test, has created or removed {} during this \
                 test. So its runs have not all seen the same files",
                list_paths("path", paths)
            ),
            Finding::RemovedFolders(paths) => format!(
                "something outside the hosts, such as another test, has removed {} during this test",
                list_paths("folder", paths)
            ),
            Finding::RawRustix => "this program contains the crate rustix, which tempfile and others use, \
                and was built without `--cfg rustix_use_libc`. So its calls miss the files and sockets of a \
                host, and reach the real ones. Put that flag next to `--cfg tokio_unstable`"
                .to_owned(),
        }
    }
}

/// Returns a text such as `the real files "a", "b" and 3 more`.
fn list_paths(noun: &str, paths: &[PathBuf]) -> String {
    let plural = if paths.len() == 1 { "" } else { "s" };
    let names: Vec<_> = paths.iter().take(MAX_LISTED_PATHS).map(|path| format!("{path:?}")).collect();
    let mut text = format!("the real {noun}{plural} {}", names.join(", "));
    if paths.len() > names.len() {
        text += &format!(" and {} more", paths.len() - names.len());
    }
    text
}
