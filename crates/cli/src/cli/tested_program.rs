//! Tracks which external program a scenario tests. A scenario saved from a `--bin` run has the program in the
//! key `tested_program`, and commands that run it again require `--bin`.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::saved_program::SavedProgram;
use rumormill_engine::sim::WhenBusy;
use rumormill_node::base::text::printable;
use rumormill_programs::report::node_logs::LoggedRuns;
use rumormill_search::Protocol;

use super::load::{LoadedScenario, Overrides, load};
use super::log_options::LogArgs;
use super::program::{ExternalProgramArgs, format_options};
use super::system_file::HERE;
use super::{Failure, print_note, shell_word, shell_words};
use crate::campaign::save::{PROGRAM_KEY, has_key, with_program};
use crate::campaign::saved_requests;
use crate::registry::Protocols;

mod migration;

pub(super) use migration::migrate_about;

/// The error for a scenario of a system file that is run without one.
pub(super) const NEEDS_SYSTEM_FILE: &str = "this scenario needs the commands of a system file; run it in the folder of its rumormill.toml, or add --system FILE";

/// The arguments that select a run: the scenario, changes to it, the program of its nodes, and what they log.
#[derive(clap::Args)]
pub(super) struct RunArgs {
    /// A scenario file, or the name of a built-in scenario.
    #[arg(value_name = "SCENARIO")]
    pub(super) scenario: String,
    #[command(flatten)]
    pub(super) overrides: Overrides,
    #[command(flatten)]
    pub(super) external: ExternalProgramArgs,
    #[command(flatten)]
    pub(super) logs: LogArgs,
}

impl RunArgs {
    /// The help for the scenario in commands that examine a failure.
    pub(super) const FAILING_SCENARIO_HELP: &str =
        "A scenario file, or the name of a built-in scenario. Its run must fail";

    /// Returns a function for `mut_args` that replaces the name and the help of the scenario argument.
    pub(super) fn describe_scenario_arg(
        name: &'static str,
        help: &'static str,
    ) -> impl Fn(clap::Arg) -> clap::Arg {
        move |arg| if arg.get_id() == "scenario" { arg.value_name(name).help(help) } else { arg }
    }

    /// Returns the registry for a command that reports the scenario's own run: with the program of `--bin`,
    /// and with that run logged.
    pub(super) fn logged_protocols(&self, protocols: &Protocols) -> Result<Protocols, Failure> {
        self.logs
            .apply_to(self.external.for_scenario(&self.scenario).apply_to(protocols)?, LoggedRuns::OneSeed)
    }

    pub(super) fn load<'a>(&self, protocols: &'a Protocols) -> Result<LoadedScenario<'a>, Failure> {
        load_to_run(protocols, &self.scenario, &self.overrides)
    }
}

/// Loads a scenario to run it. Fails if the run needs a program that is not given, or a method that its
/// nodes lack.
pub(super) fn load_to_run<'a>(
    protocols: &'a Protocols,
    name: &str,
    overrides: &Overrides,
) -> Result<LoadedScenario<'a>, Failure> {
    let loaded = load_with_program(protocols, name, overrides)?;
    loaded.check_durable()?;
    Ok(loaded)
}

/// Like [`load_to_run`], for a command that chooses the faults itself, and checks the nodes against those.
pub(super) fn load_with_program<'a>(
    protocols: &'a Protocols,
    name: &str,
    overrides: &Overrides,
) -> Result<LoadedScenario<'a>, Failure> {
    let mut loaded = load(protocols, name, overrides)?;
    check_program_given(&loaded, assigned_keys(&overrides.set))?;
    note_other_disk(&loaded);

    // A new check may need a new request. Otherwise the run stays the saved one.
    if let Some((saved, present)) = loaded.saved_system.as_ref().zip(loaded.scenario.system.as_ref())
        && saved.checks != present.checks
    {
        for change in update_to_system_file(&mut loaded) {
            print_note(&format!("note: {name}: {change}"));
        }
    }
    Ok(loaded)
}

/// Updates a saved failure to the system file as it is now.
/// Returns a sentence for each difference that may change its verdict.
pub(super) fn update_to_system_file(loaded: &mut LoadedScenario<'_>) -> Vec<String> {
    let subject = loaded.subject();
    let Some((saved, file)) = loaded.saved_system.as_ref().zip(subject.system_file()) else {
        return Vec::new();
    };

    let mut changes = Vec::new();
    for name in saved.checks.iter().filter(|name| !file.checks.contains_key(*name)) {
        changes
            .push(format!("it was saved with the check `{name}`, which the system file does not have now"));
    }

    changes.extend(saved_requests::update(subject, &mut loaded.scenario));
    changes
}

/// Prints a note if the scenario was saved with other disks than this command gives the nodes.
/// Crashes then have other effects.
fn note_other_disk(loaded: &LoadedScenario<'_>) {
    if let Some((saved, given)) = loaded.saved_program.as_ref().zip(loaded.subject().to_saved_program())
        && let Some(disk) = saved.disk.as_ref().filter(|_| saved.disk != given.disk)
    {
        let options = printable(&shell_words(&disk.to_words()));
        print_note(&format!(
            "this scenario was saved from a run with {options}; with other disks, its run may differ"
        ));
    }
}

/// Returns the keys to which these `--set` options give a value. Null removes a key instead.
pub(super) fn assigned_keys(assignments: &[String]) -> impl Iterator<Item = &str> {
    let pairs = assignments.iter().filter_map(|assignment| assignment.split_once('='));
    pairs.filter(|(_, value)| value.trim() != "null").map(|(key, _)| key)
}

/// Rejects a scenario saved from a `--bin` run, unless `--bin` is given again or `changed_keys` includes
/// `protocol`.
pub(super) fn check_program_given<'a>(
    loaded: &LoadedScenario<'_>,
    mut changed_keys: impl Iterator<Item = &'a str>,
) -> Result<(), Failure> {
    let is_replaced = loaded.scenario.program.is_some() || changed_keys.any(|key| key == "protocol");
    let Some(program) = loaded.saved_program.as_ref().filter(|_| !is_replaced) else { return Ok(()) };
    let file = &loaded.arguments[0];
    let options = printable(&format_options(program));
    if program.system.is_some() {
        return Err(Failure::usage(format!("{file}: {NEEDS_SYSTEM_FILE}")));
    }

    let built_in = &loaded.scenario.protocol.name;
    Err(Failure::usage(format!(
        "{file}: this scenario was saved from a run of a program; add {options}\n  \
         (to run the built-in protocol {built_in} instead: --set {})",
        shell_word(&format!("protocol={{\"{built_in}\":{{}}}}"))
    )))
}

/// Returns the value of the key `tested_program`. An invalid value is reported when the scenario is parsed.
pub(super) fn saved_program(document: &Document) -> Option<SavedProgram> {
    let of_system = || {
        let mut program = SavedProgram::new(String::new());
        program.system = Some(HERE.to_owned());
        has_key(document, "system").then_some(program)
    };
    document.get(PROGRAM_KEY).and_then(Result::ok).or_else(of_system)
}

/// Stands for a program whose options are not known.
fn unknown_program() -> SavedProgram {
    SavedProgram::new("PROGRAM".to_owned())
}

/// Returns the external program that the nodes are.
/// Commands without `--bin`, such as `merge`, take it from the stored scenario.
pub(super) fn program_of(loaded: &LoadedScenario<'_>) -> Option<SavedProgram> {
    let program = loaded.subject().options().or(loaded.saved_program.as_ref());
    loaded.scenario.program.is_some().then(|| program.cloned().unwrap_or_else(unknown_program))
}

/// Returns the `--bin ...` arguments that rerun the scenario, or "" for a built-in protocol.
pub(super) fn program_arguments(loaded: &LoadedScenario<'_>) -> String {
    program_of(loaded).as_ref().map_or_else(String::new, format_options)
}

/// Returns the name of the scenario's external program if this command has no `--bin` to run it with.
pub(super) fn unavailable_program<'a>(protocol: &dyn Protocol, scenario: &'a Scenario) -> Option<&'a str> {
    scenario.program.as_deref().filter(|_| protocol.arguments().is_empty())
}

/// Returns an error if the scenario's requests cannot be listed without running its program, and this command
/// has no `--bin`. The program is needed if idle clients replace busy ones, because response times then
/// decide which client sends each request.
pub(super) fn check_requests_drawable(
    base: &LoadedScenario<'_>,
    protocol: &dyn Protocol,
    scenario: &Scenario,
) -> Result<(), Failure> {
    let Some(name) = unavailable_program(protocol, scenario) else { return Ok(()) };
    match protocol.drawn(scenario).when_busy {
        WhenBusy::NextFree | WhenBusy::AnyFree => Err(Failure::usage(format!(
            "the requests depend on the answers of the program {name}; to save the scenario, repeat the run: run FILE --seed {} {}",
            scenario.seed,
            program_arguments(base)
        ))),
        WhenBusy::StandIn | WhenBusy::Waits => Ok(()),
    }
}

/// Returns the scenario document to store in a sweep's manifest, with the external program, if any.
pub(super) fn stored_document(loaded: &LoadedScenario<'_>) -> Document {
    with_program(loaded.document.clone(), program_of(loaded).as_ref())
}

/// Prints a note if a program is given to a command that runs nothing.
pub(super) fn note_unused_program(args: &ExternalProgramArgs, reason: &str) {
    note_unused(&[("--bin", args.is_given()), ("--start-date", args.start_date.is_some())], reason);
}

/// Prints a note for each option that is given although it has no effect.
/// `options` has each name, and whether it is given.
pub(super) fn note_unused(options: &[(&str, bool)], reason: &str) {
    for (option, is_given) in options {
        if *is_given {
            print_note(&format!("{option} is not used: {reason}"));
        }
    }
}
