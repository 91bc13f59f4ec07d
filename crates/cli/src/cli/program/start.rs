//! Turns the options into what runs on the nodes, and starts it in virtual time.

use rumormill_engine::scenario::Date;
use rumormill_engine::scenario::document::ScenarioError;
use rumormill_engine::scenario::saved_program::SavedProgram;
use rumormill_harness::secret_variables::list_secret_values;
use rumormill_programs::deployment::Deployment;
use rumormill_programs::process::system::{Software, System};
use rumormill_programs::process::{Program, ProgramPool, Secrets};
use rumormill_programs::test_mode::freeze_in_tests;

use super::environment::choose_variables;
use super::start_errors::{check_program, find_program_problem, start_failure};
use super::{ExternalProgramArgs, format_options};
use crate::cli::{Failure, print_note, system_file};
use crate::registry::Protocols;
use crate::subject::{RunningProgram, StartDate};

impl ExternalProgramArgs {
    /// Returns the program of `--bin`.
    pub(in crate::cli) fn to_program(&self) -> Result<Program, Failure> {
        let path = self.path().to_owned();
        let args = self.args.clone();
        // A name without a folder is not checked, because the system looks it up in PATH.
        if path.components().count() > 1 {
            check_program(&self.syntax.format_program(path.display()), &path)?;
        }
        Ok(Program::supervised(path, args))
    }

    /// Returns the servers that the options describe or name, if any.
    fn to_deployment(&self, protocols: &Protocols) -> Result<Option<Deployment>, Failure> {
        let ExternalProgramArgs { system, server, ready, setup, client, args, .. } = self.clone();
        let mut deployment = match (system, client) {
            (Some(path), _) => system_file::load(&path, protocols)?,
            (None, Some(client)) => Deployment::with_one_role([server, ready, setup], client),
            (None, None) => return Ok(None),
        };
        deployment.clients.arguments = args;
        system_file::resolve_names(&mut deployment, &self.environment.env)?;
        system_file::apply_variables(&mut deployment, &self.environment.env);

        for (key, command) in deployment.list_commands() {
            let path = command.split_whitespace().next().filter(|first| first.contains('/'));
            if let Some(text) = path.and_then(|path| find_program_problem(&deployment.folder().join(path))) {
                let (key, text) = if deployment.file.is_some() {
                    (key, format!("{command}: {text}"))
                } else {
                    (format!("{key} {command}"), text.to_owned())
                };
                return Err(system_file::to_failure(&deployment, ScenarioError::at(key, text)));
            }
        }
        Ok(Some(deployment))
    }

    /// Returns what runs where. `options` are these options, perhaps with further variables.
    fn to_system(
        &self,
        deployment: Option<&'static Deployment>,
        options: &SavedProgram,
        probe_date: Date,
    ) -> Result<System, Failure> {
        let software = match deployment {
            Some(deployment) => Software::Servers(deployment),
            None => Software::Program(self.to_program()?),
        };
        let disk = self.to_disk_options(deployment)?;
        let private_files = self.to_private_files()?;
        let variables = choose_variables(options, deployment)?;
        let is_assigned = |name: &String| variables.assigned.iter().any(|(assigned, _)| assigned == name);
        let names = variables.inherited_names().into_iter().filter(|name| !is_assigned(name));
        let secrets = match deployment {
            Some(deployment) => system_file::list_secrets(deployment, names),
            None => list_secret_values(names),
        };

        Ok(System {
            software,
            has_sockets: self.has_sockets(),
            disk,
            private_files,
            variables: variables.into(),
            secrets: Secrets::new(&secrets),
            probe_date,
        })
    }

    fn has_sockets(&self) -> bool {
        self.sockets || self.has_client()
    }

    /// Starts the programs in virtual time.
    pub(in crate::cli) fn start(&self, protocols: &Protocols) -> Result<&'static RunningProgram, Failure> {
        // This and the pool are leaked, since `Protocols` needs `'static` references.
        let deployment = self.to_deployment(protocols)?.map(|deployment| &*Box::leak(Box::new(deployment)));
        let needs_today = self.has_sockets() && !self.are_runs_stored;
        let default_date = needs_today.then(|| StartDate::Default(coming_midnight()));
        let start_date = self.start_date.map(StartDate::Given).or(default_date);
        let date =
            start_date.map_or(Date::DEFAULT, |(StartDate::Given(date) | StartDate::Default(date))| date);
        let start = |options: &SavedProgram| {
            let system = self.to_system(deployment, options, date)?;
            let path = system.node_program().path;
            let secrets = system.secrets.clone();
            ProgramPool::start(system, format!(" {}", format_options(options))).map_err(|error| {
                let failure = start_failure(self.syntax, &path, error);
                Failure { text: secrets.mask(&failure.text), ..failure }
            })
        };

        let mut options = self.to_saved(deployment);
        let mut pool = start(&options)?;
        if pool.needs_unbuffered_python() {
            print_note("this program does not flush stdout, so it runs with --env PYTHONUNBUFFERED=1");
            options.env.push("PYTHONUNBUFFERED=1".to_owned());
            pool = start(&options)?;
        }

        let pool = Box::leak(Box::new(pool));
        let inherited_names = pool.system().variables.inherited_names();
        Ok(Box::leak(Box::new(RunningProgram { options, start_date, deployment, inherited_names, pool })))
    }
}

/// Returns the first instant that is the same all day, and at which a certificate of today is valid.
#[expect(
    clippy::disallowed_methods,
    reason = "the date is written into the scenario, so that the run can be repeated"
)]
fn coming_midnight() -> Date {
    let since_1970 = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    Date::midnight_after(freeze_in_tests(since_1970.unwrap_or_default()).as_secs())
}
