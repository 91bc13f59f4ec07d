//! Tracks which external program a scenario tests. A scenario saved from a `--bin` run names the program in its `about` text, and
//! commands that run it again require `--bin`.

use super::load::{LoadedScenario, Overrides, load};
use super::program::ExternalProgramArgs;
use super::{Failure, print_note, shell_word};
use crate::protocol::Protocols;
use crate::run::Protocol;
use crate::scenario::Scenario;
use crate::scenario::document::Document;
use crate::scenario::tested_program::TestedProgram;
use crate::sim::WhenBusy;

/// The arguments that select a run: the scenario, changes to it, and the program of its nodes.
#[derive(clap::Args)]
pub(super) struct RunArgs {
    /// A scenario file, or the name of a built-in scenario.
    #[arg(value_name = "SCENARIO")]
    pub(super) scenario: String,
    #[command(flatten)]
    pub(super) overrides: Overrides,
    #[command(flatten)]
    pub(super) external: ExternalProgramArgs,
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

    pub(super) fn load<'a>(&self, protocols: &'a Protocols) -> Result<LoadedScenario<'a>, Failure> {
        load_to_run(protocols, &self.scenario, &self.overrides)
    }
}

/// Loads a scenario to run it. Fails if the run needs a program that is not given.
pub(super) fn load_to_run<'a>(
    protocols: &'a Protocols,
    name: &str,
    overrides: &Overrides,
) -> Result<LoadedScenario<'a>, Failure> {
    let loaded = load(protocols, name, overrides)?;
    check_program_given(&loaded, overrides.set.iter().filter_map(|assignment| assignment.split('=').next()))?;
    Ok(loaded)
}

/// Rejects a scenario saved from a `--bin` run, unless `--bin` is given again or `changed_keys` includes `protocol`.
pub(super) fn check_program_given<'a>(
    loaded: &LoadedScenario<'_>,
    mut changed_keys: impl Iterator<Item = &'a str>,
) -> Result<(), Failure> {
    let is_replaced = loaded.scenario.program.is_some() || changed_keys.any(|key| key == "protocol");
    let tested_program = TestedProgram::find(&loaded.scenario.about).filter(|_| !is_replaced);
    let Some(TestedProgram { name, arguments }) = tested_program else { return Ok(()) };
    let file = &loaded.arguments[0];
    let built_in = &loaded.scenario.protocol.name;
    Err(Failure::usage(format!(
        "{file}: this scenario was saved from a run of the program {name}; add {arguments}\n  \
         (to run the built-in protocol {built_in} instead: --set {})",
        shell_word(&format!("protocol={{\"{built_in}\":{{}}}}"))
    )))
}

/// Returns `about` with a note that names the scenario's external program. If the scenario has no program, removes that note.
pub(super) fn about_with_program(about: &str, protocol: &dyn Protocol, scenario: &Scenario) -> String {
    match &scenario.program {
        Some(name) => TestedProgram { name, arguments: program_arguments(protocol, scenario) }.add_to(about),
        None => TestedProgram::remove(about).to_owned(),
    }
}

/// Returns the `--bin ...` arguments that rerun the scenario, or "" for a built-in protocol. Commands without `--bin`, such as `merge`, get
/// them from the scenario's `about` text.
pub(super) fn program_arguments<'a>(protocol: &'a dyn Protocol, scenario: &'a Scenario) -> &'a str {
    match protocol.arguments().trim() {
        "" if scenario.program.is_some() => TestedProgram::find(&scenario.about)
            .map_or("--bin PROGRAM --virtual", |tested_program| tested_program.arguments),
        arguments => arguments,
    }
}

/// Returns the name of the scenario's external program if this command has no `--bin` to run it with.
pub(super) fn unavailable_program<'a>(protocol: &dyn Protocol, scenario: &'a Scenario) -> Option<&'a str> {
    scenario.program.as_deref().filter(|_| protocol.arguments().is_empty())
}

/// Returns an error if the scenario's requests cannot be listed without running its program, and this command has no `--bin`.
/// The program is needed if idle clients replace busy ones, because response times then decide which client sends each request.
pub(super) fn check_requests_drawable(protocol: &dyn Protocol, scenario: &Scenario) -> Result<(), Failure> {
    let Some(name) = unavailable_program(protocol, scenario) else { return Ok(()) };
    match protocol.drawn(scenario).when_busy {
        WhenBusy::NextFree | WhenBusy::AnyFree => Err(Failure::usage(format!(
            "the requests depend on the answers of the program {name}; to save the scenario, repeat the run: run FILE --seed {} {}",
            scenario.seed,
            program_arguments(protocol, scenario)
        ))),
        WhenBusy::StandIn | WhenBusy::Waits => Ok(()),
    }
}

/// Returns the scenario document to store in a sweep's manifest, with the external program, if any, named in `about`.
pub(super) fn stored_document(loaded: &LoadedScenario<'_>) -> Document {
    let LoadedScenario { registry_entry, scenario, document, .. } = loaded;
    let about = about_with_program(&scenario.about, registry_entry.protocol, scenario);
    let mut document = document.clone();
    if about != scenario.about {
        let about = serde_json::to_string(&about).expect("a string can be written as JSON");
        document.set(&format!("about={about}")).expect("a scenario is an object");
    }
    document
}

/// Prints a note if a program is given to a command that runs nothing.
pub(super) fn note_unused_program(args: &ExternalProgramArgs, reason: &str) {
    if !args.to_command_line().is_empty() {
        print_note(&format!("--bin is not used: {reason}"));
    }
}
