//! Turns the options into what runs on the nodes, and starts it in virtual time.

use std::path::Path;

use rumormill_core::internal::SavedProgram;

use super::running::{RUNNING, RunningProgram, StartDate};
use super::start_errors::{check_program, start_failure};
use super::{ExternalProgramArgs, format_options, list_commands};
use crate::cli::{Failure, print_note};
use crate::process::{Guard, Launch, Logs, Program, ProgramPool, SHELL, ServerCommands, Wire};
use crate::scenario::Date;

impl ExternalProgramArgs {
    /// Returns the program of `--bin`.
    pub(in crate::cli) fn to_program(&self) -> Result<Program, Failure> {
        let (path, args) = (self.path().to_owned(), self.args.clone());
        // A name without a folder is not checked, because the system looks it up in PATH.
        if path.components().count() > 1 {
            check_program(&format!("--bin {}", path.display()), &path)?;
        }
        Ok(Program { path, args, logs: Logs::Nowhere, guard: Guard::ThisProgram, wire: Wire::default() })
    }

    /// Starts the programs in virtual time, and makes them the running ones of this command.
    pub(super) fn start_pool(&self) -> Result<&'static ProgramPool, Failure> {
        let (mut options, mut program) = (self.to_saved(), self.to_program()?);
        for (option, command) in list_commands(&options) {
            if let Some(path) = command.split_whitespace().next().filter(|first| first.contains('/')) {
                check_program(&format!("{option} {command}"), Path::new(path))?;
            }
        }
        let ExternalProgramArgs { server, ready, setup, client, args: client_arguments, .. } = self.clone();
        let commands = client.map(|client| ServerCommands { server, ready, setup, client, client_arguments });
        if commands.is_some() {
            (program.path, program.args) = (SHELL.into(), Vec::new());
        }
        let disk = self.to_disk_options()?;
        super::environment::choose_variables(&options)?.install();
        let launch = if self.sockets || self.has_client() { Launch::WithSockets } else { Launch::Plain };
        let needs_today = launch == Launch::WithSockets && !self.are_runs_stored;
        let start_date = self.start_date.map(StartDate::Given);
        let start_date = start_date.or_else(|| needs_today.then(|| StartDate::Default(coming_midnight())));
        let date =
            start_date.map_or(Date::DEFAULT, |(StartDate::Given(date) | StartDate::Default(date))| date);
        let start = |options: &SavedProgram| {
            let arguments = format!(" {}", format_options(options));
            ProgramPool::start(program.clone(), arguments, launch, disk.clone(), date)
                .map_err(|error| start_failure(&program.path, error))
        };
        let mut pool = start(&options)?;
        if pool.adopt_unbuffered_python(launch) {
            print_note("this program does not flush stdout, so it runs with --env PYTHONUNBUFFERED=1");
            options.env.push("PYTHONUNBUFFERED=1".to_owned());
            pool = start(&options)?;
        }
        if let Some(commands) = commands {
            pool = pool.with_commands(commands);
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
