//! Where the startup of a template ends: before the first system call after which a fork could differ from a
//! started process.
//!
//! A template stops at every call, and passes only those that the table knows to be harmless, and lookups of
//! files that do not change.

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rumormill_node::base::hash::IndexSet;

use super::read_files::{Access, ReadFiles};
use crate::machine::process::Process;
use crate::machine::python_random::Generators;
use crate::machine::random::depends_on_seed;
use crate::table::{CallPath, InTemplate, PathCall, Syscall, is_for_change};

/// The state of a process on its way to becoming a template.
#[derive(Clone, Debug)]
pub struct ForkPoint {
    seeds: Seeds,
    /// Whether to pass the first call whatever it is.
    /// A fork begins at the very call at which its template has stopped.
    skips_first_call: bool,
    /// Why the process has stopped, once it has.
    obstacle: Option<Obstacle>,
    read_files: ReadFiles,
    /// Python's generators, if the process may pass their seeding. While it runs, the process has them.
    pub(super) generators: Option<Generators>,
    /// The names of stdin, stdout and stderr when the process began to run.
    pub(super) pipes: [Option<PathBuf>; 3],
}

/// The runs that the forks of a template serve.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Seeds {
    All,
    One,
}

/// Why a call ends the startup of a template.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Obstacle {
    /// The result of the call depends on the seed.
    Seed,
    /// The call creates a descriptor whose state forks would share.
    SharedFile,
    Other,
}

impl ForkPoint {
    /// Returns the fork point of a template for all seeds.
    /// It lies before any look at `unstable_paths`, or at files newer than the first run.
    pub fn for_all_seeds(unstable_paths: IndexSet<PathBuf>, first_run_at: SystemTime) -> ForkPoint {
        ForkPoint {
            seeds: Seeds::All,
            skips_first_call: false,
            obstacle: None,
            read_files: ReadFiles::new(unstable_paths, first_run_at),
            generators: None,
            pipes: Default::default(),
        }
    }

    /// Returns a fork point that may lie after the seeding of Python's generators, which each fork then
    /// repeats.
    pub fn past_python_seeding(&self) -> ForkPoint {
        ForkPoint { generators: Some(Generators::default()), ..self.clone() }
    }

    /// Returns the next fork point of a fork of this template, which serves only one seed.
    pub fn for_one_seed(&self) -> ForkPoint {
        ForkPoint { seeds: Seeds::One, obstacle: None, generators: None, ..self.clone() }
    }

    /// If the template has stopped before it opens a file that forks would share, returns the next fork point
    /// of a fork that opens it.
    pub fn past_shared_file(&self) -> Option<ForkPoint> {
        (self.obstacle == Some(Obstacle::SharedFile)).then(|| ForkPoint {
            skips_first_call: true,
            obstacle: None,
            ..self.clone()
        })
    }

    pub fn is_at_random_number(&self) -> bool {
        self.obstacle == Some(Obstacle::Seed)
    }

    /// Returns the files that have changed since the template looked at them.
    pub fn list_changed_files(&self) -> Vec<PathBuf> {
        self.read_files.list_changed()
    }

    pub(super) fn is_reached(&self) -> bool {
        self.obstacle.is_some()
    }

    /// Looks at a call that the process is about to make, and returns whether it must stop there.
    pub(super) fn stops_before(&mut self, call: &Syscall, process: &Process) -> bool {
        // Until its first exec, the process runs the simulator's own code.
        if process.exec_count == 0 || std::mem::take(&mut self.skips_first_call) {
            return false;
        }

        let row = call.row();
        self.obstacle = match (row.in_template, call.path_call()) {
            _ if self.seeds == Seeds::All && depends_on_seed(process, call) => Some(Obstacle::Seed),
            (InTemplate::OpensSharedFile, _) => Some(Obstacle::SharedFile),
            (InTemplate::Harmless, _) => None,
            (InTemplate::HarmlessIf(holds), _) if holds(call.arguments.map(|argument| argument as i32)) => {
                None
            }
            (_, Some(usage))
                if row.is_lookup && self.record_read(usage, call.paths(usage)[0], process).is_some() =>
            {
                None
            }
            _ => Some(Obstacle::Other),
        };
        self.is_reached()
    }

    /// Records the file that a call with a path looks at.
    /// Returns `None` if the call may change the file, or if the file is not stable.
    fn record_read(&mut self, usage: PathCall, argument: CallPath, process: &Process) -> Option<()> {
        let path = String::from_utf8(process.memory.read_string(argument.address)?).ok()?;
        let access = match usage {
            PathCall::Open { flags, .. }
                if !is_for_change(flags) || matches!(path.as_str(), "/dev/null" | "/dev/tty") =>
            {
                Access::Content
            }
            PathCall::Open { .. } | PathCall::OpenHow(_) => return None,
            PathCall::ReadLink { .. } => Access::Link,
            _ => Access::Attributes,
        };

        let path = match path.chars().next() {
            // The call concerns a file that is open already.
            None => return Some(()),
            Some('/') => PathBuf::from(path),
            Some(_) => Path::new(&process.folder_name(argument.folder)?).join(path),
        };

        self.read_files.record(path, access)
    }
}
