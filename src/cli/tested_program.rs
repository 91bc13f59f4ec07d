//! Scenarios that were saved from a run of an external program: the commands that run a scenario ask for this program.

use super::load::{Loaded, Overrides, load};
use super::program::ExternalProgramArgs;
use super::sweep::note;
use super::{Failure, shell_word};
use crate::protocol::Protocols;
use crate::run::Protocol;
use crate::scenario::Scenario;
use crate::scenario::document::Document;
use crate::scenario::tested_program::TestedProgram;
use crate::sim::WhenBusy;

/// The arguments that select a run: the scenario, changes to it, and the program of its nodes.
#[derive(Clone, Debug, clap::Args)]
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
    pub(super) const MUST_FAIL: &str =
        "A scenario file, or the name of a built-in scenario. Its run must fail";

    /// Returns a function for `mut_args` that replaces the name and the help of the scenario argument.
    pub(super) fn help(name: &'static str, help: &'static str) -> impl Fn(clap::Arg) -> clap::Arg {
        move |arg| if arg.get_id() == "scenario" { arg.value_name(name).help(help) } else { arg }
    }

    pub(super) fn load<'a>(&self, protocols: &'a Protocols) -> Result<Loaded<'a>, Failure> {
        load_to_run(protocols, &self.scenario, &self.overrides)
    }
}

/// Loads a scenario to run it. Fails if the run needs a program that is not given.
pub(super) fn load_to_run<'a>(
    protocols: &'a Protocols,
    name: &str,
    overrides: &Overrides,
) -> Result<Loaded<'a>, Failure> {
    let loaded = load(protocols, name, overrides)?;
    check_program_given(&loaded, overrides.set.iter().filter_map(|set| set.split('=').next()))?;
    Ok(loaded)
}

/// Returns an error if the scenario was saved from a run of a program, unless the command gives a program or overrides `protocol`.
pub(super) fn check_program_given<'a>(
    loaded: &Loaded<'_>,
    mut changed_keys: impl Iterator<Item = &'a str>,
) -> Result<(), Failure> {
    let is_given = loaded.scenario.program.is_some();
    let Some(tested) = TestedProgram::find(&loaded.scenario.about).filter(|_| !is_given) else {
        return Ok(());
    };
    if changed_keys.any(|key| key == "protocol") {
        return Ok(());
    }
    let (file, TestedProgram { name, arguments }) = (&loaded.arguments[0], tested);
    let built_in = &loaded.scenario.protocol.name;
    Err(Failure::usage(format!(
        "{file}: this scenario was saved from a run of the program {name}; add {arguments}\n  \
         (to run the built-in protocol {built_in} instead: --set {})",
        shell_word(&format!("protocol={{\"{built_in}\":{{}}}}"))
    )))
}

/// Returns the description for a scenario that is saved from a run: it names the program, if the nodes were one.
pub(super) fn describe(about: &str, protocol: &dyn Protocol, scenario: &Scenario) -> String {
    match &scenario.program {
        Some(name) => TestedProgram { name, arguments: arguments(protocol, scenario) }.add_to(about),
        None => TestedProgram::remove(about).to_owned(),
    }
}

/// Returns the arguments that run a scenario with the program that was tested; empty if the nodes are a built-in protocol. A stored sweep
/// names its program, but does not run it.
pub(super) fn arguments<'a>(protocol: &'a dyn Protocol, scenario: &'a Scenario) -> &'a str {
    match protocol.arguments().trim() {
        "" if scenario.program.is_some() => {
            TestedProgram::find(&scenario.about).map_or("--bin PROGRAM --virtual", |tested| tested.arguments)
        }
        arguments => arguments,
    }
}

/// Returns the name of the program that made a stored run, if this command cannot run it.
pub(super) fn unavailable<'a>(protocol: &dyn Protocol, scenario: &'a Scenario) -> Option<&'a str> {
    scenario.program.as_deref().filter(|_| protocol.arguments().is_empty())
}

/// Returns an error if the clients' requests depend on the responses of a program that this command cannot run.
pub(super) fn check_requests_known(protocol: &dyn Protocol, scenario: &Scenario) -> Result<(), Failure> {
    let Some(name) = unavailable(protocol, scenario) else { return Ok(()) };
    match protocol.drawn(scenario).when_busy {
        WhenBusy::NextFree | WhenBusy::AnyFree => Err(Failure::usage(format!(
            "the requests depend on the answers of the program {name}; to save the scenario, repeat the run: run FILE --seed {} {}",
            scenario.seed,
            arguments(protocol, scenario)
        ))),
        WhenBusy::StandIn | WhenBusy::Waits => Ok(()),
    }
}

/// Returns the scenario for the manifest of a sweep. Its description names the program, if the nodes are one.
pub(super) fn stored_document(loaded: &Loaded<'_>) -> Document {
    let Loaded { named, scenario, document, .. } = loaded;
    let about = describe(&scenario.about, named.protocol, scenario);
    let mut document = document.clone();
    if about != scenario.about {
        let about = serde_json::to_string(&about).expect("a string can be written as JSON");
        document.set(&format!("about={about}")).expect("a scenario is an object");
    }
    document
}

/// Prints a note if a program is given to a command that runs nothing.
pub(super) fn note_unused(args: &ExternalProgramArgs, reason: &str) {
    if !args.words().is_empty() {
        note(&format!("--bin is not used: {reason}"));
    }
}
