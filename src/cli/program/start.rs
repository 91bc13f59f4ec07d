//! Turns the options into what runs on the nodes, and starts it in virtual time.

use std::path::Path;

use rumormill_core::internal::SavedProgram;

use super::environment::choose_variables;
use super::running::{RUNNING, RunningProgram, StartDate};
use super::start_errors::{check_program, start_failure};
use super::{ExternalProgramArgs, format_options, list_commands};
use crate::cli::{Failure, print_note};
use crate::process::system::{ClientPlace, ClientProgram, Deployment, Role, Software, System};
use crate::process::{Program, ProgramPool};
use crate::scenario::Date;

impl ExternalProgramArgs {
    /// Returns the program of `--bin`.
    pub(in crate::cli) fn to_program(&self) -> Result<Program, Failure> {
        let (path, args) = (self.path().to_owned(), self.args.clone());
        // A name without a folder is not checked, because the system looks it up in PATH.
        if path.components().count() > 1 {
            check_program(&format!("--bin {}", path.display()), &path)?;
        }
        Ok(Program::supervised(path, args))
    }

    /// Returns what runs where. `options` are these options, perhaps with further variables.
    fn to_system(&self, options: &SavedProgram, probe_date: Date) -> Result<System, Failure> {
        for (option, command) in list_commands(options) {
            if let Some(path) = command.split_whitespace().next().filter(|first| first.contains('/')) {
                check_program(&format!("{option} {command}"), Path::new(path))?;
            }
        }
        let ExternalProgramArgs { server, ready, setup, client, args: arguments, .. } = self.clone();
        let place = if server.is_some() { ClientPlace::OwnHost } else { ClientPlace::Node };
        let software = match client {
            Some(run) => Software::Servers(Deployment {
                roles: vec![Role { run: server, ready, setup }],
                clients: ClientProgram { run, arguments, place },
            }),
            None => Software::Program(self.to_program()?),
        };
        let (disk, variables) = (self.to_disk_options()?, choose_variables(options)?.into());
        Ok(System { software, has_sockets: self.has_sockets(), disk, variables, probe_date })
    }

    fn has_sockets(&self) -> bool {
        self.sockets || self.has_client()
    }

    /// Starts the programs in virtual time, and makes them the running ones of this command.
    pub(super) fn start_pool(&self) -> Result<&'static ProgramPool, Failure> {
        let needs_today = self.has_sockets() && !self.are_runs_stored;
        let default_date = needs_today.then(|| StartDate::Default(coming_midnight()));
        let start_date = self.start_date.map(StartDate::Given).or(default_date);
        let date =
            start_date.map_or(Date::DEFAULT, |(StartDate::Given(date) | StartDate::Default(date))| date);
        let start = |options: &SavedProgram| {
            let system = self.to_system(options, date)?;
            let path = system.node_program().path;
            ProgramPool::start(system, format!(" {}", format_options(options)))
                .map_err(|error| start_failure(&path, error))
        };
        let mut options = self.to_saved();
        let mut pool = start(&options)?;
        if pool.needs_unbuffered_python() {
            print_note("this program does not flush stdout, so it runs with --env PYTHONUNBUFFERED=1");
            options.env.push("PYTHONUNBUFFERED=1".to_owned());
            pool = start(&options)?;
        }
        // Leaked, since `Protocols` needs a `'static` reference.
        let pool = Box::leak(Box::new(pool));
        _ = RUNNING.set(RunningProgram { options, start_date, pool });
        Ok(pool)
    }
}

/// Returns the first instant that is the same all day, and at which a certificate of today is valid.
#[expect(
    clippy::disallowed_methods,
    reason = "the date is written into the scenario, so that the run can be repeated"
)]
fn coming_midnight() -> Date {
    let since_1970 = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    Date::midnight_after(since_1970.unwrap_or_default().as_secs())
}
