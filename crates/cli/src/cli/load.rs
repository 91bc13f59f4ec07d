//! Loads a scenario from a file or by its built-in name, and applies `--seed` and `--set`.
//! Also parses the values of options that several commands share.

use std::ops::Range;
use std::path::Path;

use clap::builder::{OsStringValueParser, TypedValueParser as _};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::{Document, ScenarioError, nearest};
use rumormill_engine::scenario::file::{FoundRun, ScenarioFile};
use rumormill_engine::scenario::saved_program::SavedProgram;
use rumormill_engine::scenario::system::SystemChoices;
use rumormill_engine::scenario::traits::{HOST_PROTOCOL, NODE_TEST_PROTOCOL};
use rumormill_engine::sim::script::AnchoredFault;
use rumormill_engine::watch::trace_reader::is_trace;
use rumormill_engine::workload::Workload as _;
use rumormill_engine::workload::channel::Channel;
use rumormill_engine::workload::replicated_log::ReplicatedLog;
use rumormill_harness::replay_request::REPLAY_VARIABLE;
use rumormill_harness::variables::SEEDS_PER_CYCLE;
use rumormill_node::base::id::labels::NodeLabels;
use rumormill_node::base::text::file_names::{from_os, to_path};
use rumormill_node::base::text::truncate_chars;
use rumormill_node::node::ambient::AmbientKind;
use rumormill_node::time::Span;
use rumormill_programs::encoding;
use rumormill_search::Protocol;
use rumormill_search::judging::warnings::DATE_WITHOUT_EFFECT;
use rumormill_search::protocol::missing_durable::check_durable;
use rumormill_search::protocol::role_names::{show_role_names, with_role_names};

use super::output_paths::ReservedFile;
use super::{Exit, Failure, shell_words, system_file, tested_program};
use crate::campaign::save::has_key;
use crate::registry::{ProtocolEntry, Protocols};
use crate::report::Overridden;
use crate::report::commands::{format_run_command, program_path};
use crate::subject::{StartDate, Subject};
use crate::sweep::columns::{self, Column};
use crate::sweep::findings::COST;
use crate::sweep::folder::stored_figure_keys;
use crate::sweep::short_form;

mod edges;
mod file;
mod named_file;
mod round_trips;

pub(super) use file::read_bytes;
use named_file::Source;
pub(super) use round_trips::equal_ranges;

/// Options that override parts of the scenario.
#[derive(Clone, Default, clap::Args)]
pub(super) struct Overrides {
    /// Use this seed instead of the scenario's. `random` draws one, and prints it.
    #[arg(long, value_name = "N", value_parser = parse_seed, allow_hyphen_values = true, help_heading = super::CHANGES)]
    pub(super) seed: Option<u64>,
    /// Change a key of the scenario, such as protocol.gossip.fanout=3. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE", help_heading = super::CHANGES)]
    pub(super) set: Vec<String>,
    /// Measure messages in bytes, too (--set bytes=true).
    #[arg(long, help_heading = super::CHANGES)]
    pub(super) bytes: bool,
}

impl Overrides {
    /// Returns each option, and whether it is given.
    pub(super) fn given(&self) -> [(&'static str, bool); 3] {
        [("--seed", self.seed.is_some()), ("--set", !self.set.is_empty()), ("--bytes", self.bytes)]
    }
}

/// Maximum number of threads for `--jobs`.
pub(super) const MAX_JOBS: usize = 1_024;

/// Parses a number of threads.
pub(super) fn parse_jobs(text: &str) -> Result<usize, String> {
    let jobs = text.parse().ok().filter(|jobs| (1..=MAX_JOBS).contains(jobs));
    jobs.ok_or_else(|| format!("write a number from 1 to {MAX_JOBS}"))
}

pub(super) fn parse_u64(text: &str) -> Result<u64, String> {
    text.parse().map_err(|_| format!("write a whole number from 0 to {}", u64::MAX))
}

/// The value of `--seed` that draws a seed.
pub(super) const RANDOM_SEED: &str = "random";

fn parse_seed(text: &str) -> Result<u64, String> {
    /// Drawn seeds are below this number, so that every reader of JSON keeps their digits.
    const LIMIT: u64 = 1_000_000_000_000;
    if text != RANDOM_SEED {
        return parse_u64(text).map_err(|advice| format!("{advice}, or `{RANDOM_SEED}`"));
    }
    // A hunt from such a seed begins with its shortest runs.
    getrandom::u64()
        .map(|bits| bits % LIMIT / SEEDS_PER_CYCLE * SEEDS_PER_CYCLE)
        .map_err(|error| format!("no seed can be drawn: {error}; write a number"))
}

/// Prints the seed that `--seed random` has drawn.
/// It comes before any run, so it is known even if the command is killed.
pub(super) fn note_random_seed(matches: &clap::ArgMatches) {
    if let Some((_, matches)) = matches.subcommand()
        && let Ok(Some(mut values)) = matches.try_get_raw("seed")
        && values.any(|value| value == RANDOM_SEED)
        && let Ok(Some(seed)) = matches.try_get_one::<u64>("seed")
    {
        super::print_note(&format!("note: the random seed is {seed}"));
    }
}

/// Parses a finite number.
pub(super) fn parse_number(text: &str) -> Result<f64, String> {
    text.parse::<f64>().ok().filter(|number| number.is_finite()).ok_or_else(|| "write a number".to_owned())
}

/// Parses a number such as "0.05", or a percentage such as "5%".
pub(super) fn parse_fraction(text: &str) -> Result<f64, String> {
    rumormill_engine::base::percentage::parse_percentage(text).map_or_else(|| parse_number(text), Ok)
}

/// Parses a duration, and returns it in seconds: "20s", or "20" as in Maelstrom.
pub(super) fn parse_seconds(text: &str) -> Result<f64, String> {
    parse_duration(text, Span::from_secs(1), "20s, or 20 for seconds")
}

/// Parses a duration, and returns it in milliseconds: "100ms", or "100" as in Maelstrom.
pub(super) fn parse_millis(text: &str) -> Result<f64, String> {
    parse_duration(text, Span::from_millis(1), "100ms, or 100 for milliseconds")
}

/// Parses a duration, and returns it as a multiple of `unit`. A bare number is already such a multiple.
fn parse_duration(text: &str, unit: Span, example: &str) -> Result<f64, String> {
    let without_unit = text.parse::<f64>().ok();
    let with_unit = || text.parse::<Span>().ok().map(|span| span.as_nanos() as f64 / unit.as_nanos() as f64);
    let max = Span::MAX_PARSED.as_nanos() as f64 / unit.as_nanos() as f64;
    let value = without_unit.or_else(with_unit).filter(|value| (0.0..=max).contains(value));
    value.ok_or_else(|| format!("write a duration of up to 1000h, such as {example}"))
}

/// Parses a percentage of 0 or more.
pub(super) fn parse_percent(text: &str) -> Result<f64, String> {
    let number = text.strip_suffix('%').map_or(text, str::trim_end);
    let percent = parse_number(number).ok().filter(|percent| *percent >= 0.0);
    percent.ok_or_else(|| "write a number that is not negative, such as 5".to_owned())
}

/// Parses a range of seeds. The end of the returned range is exclusive.
pub(super) fn parse_seeds(text: &str) -> Result<Range<u64>, String> {
    let usage = || "write A..B (without B) or A..=B (with it), such as 0..1000".to_owned();
    let (first, last) = text.split_once("..").ok_or_else(usage)?;
    let first: u64 = first.parse().map_err(|_| usage())?;
    let end = match last.strip_prefix('=') {
        Some(last) => last.parse::<u64>().ok().map(|last| u128::from(last) + 1),
        None => last.parse::<u128>().ok(),
    };
    let end = end.ok_or_else(usage)?;
    let max = u64::MAX;
    if end == u128::from(max) + 1 {
        return Err(format!(
            "a range cannot include the largest seed, {max}; run it alone with run --seed {max}"
        ));
    }

    let end = u64::try_from(end).map_err(|_| usage())?;
    if first < end { Ok(first..end) } else { Err(format!("{text} contains no seed; {}", usage())) }
}

/// A valid scenario with its protocol, and the document that it was parsed from.
pub(super) struct LoadedScenario<'a> {
    /// The scenario's protocol in the registry, with its workload and figures.
    pub(super) registry_entry: &'a ProtocolEntry,
    /// The scenario with all defaults filled in.
    pub(super) scenario: Scenario,
    pub(super) document: Document,
    /// While the scenario is loaded, reports call its nodes by the names of their roles.
    pub(super) labels: NodeLabels,
    pub(super) overridden: Overridden,
    /// The value of the key `tested_program`.
    pub(super) saved_program: Option<SavedProgram>,
    /// What a scenario that was saved from a run of a system file says about the file at that time.
    pub(super) saved_system: Option<SystemChoices>,
    /// The value of the key `anchors`.
    pub(super) anchors: Option<Vec<AnchoredFault>>,
    /// The value of the key `found`.
    pub(super) found: FoundRun,
    /// The arguments that load the same scenario again: the path, `--seed N`, and any `--set` and `--bytes`.
    pub(super) arguments: Vec<String>,
    /// Says which column of the graph was taken for the latencies, if that is a guess.
    /// A failure may follow from it.
    pub(super) latency_guess: Option<String>,
}

impl LoadedScenario<'_> {
    pub(super) fn protocol(&self) -> &'static dyn Protocol {
        self.registry_entry.protocol
    }

    pub(super) fn subject(&self) -> Subject {
        self.registry_entry.subject()
    }

    /// Returns an error if a run may need the durable state of a node that has no method for it.
    /// If no run does, the missing method is only a warning.
    pub(super) fn check_durable(&self) -> Result<(), Failure> {
        if !self.registry_entry.runs_own_nodes() {
            return Ok(());
        }

        for missing in check_durable(self.protocol(), &self.scenario).map_err(Failure::incomplete_node)? {
            named_file::print_once(format!("warning: no crash can be tested, because {missing}"));
        }
        Ok(())
    }

    /// Returns an error if the scenario has an order, which the command with this name cannot vary.
    pub(super) fn reject_order(&self, command: &str) -> Result<(), Failure> {
        if self.scenario.order.is_empty() {
            return Ok(());
        }
        Err(Failure::usage(format!(
            "`{command}` varies the times of a run, but this scenario fixes its steps with the key `order`; \
             `run`, `view` and `shrink` take it"
        )))
    }

    /// Returns the scenario's file as a path that outputs must not overwrite.
    pub(super) fn reserved_file(&self) -> ReservedFile<'static> {
        ("the scenario", to_path(&self.arguments[0]))
    }

    /// Returns the shell command that repeats the run.
    pub(super) fn replay_command(&self) -> String {
        self.run_command(&shell_words(&self.arguments))
    }

    /// Returns the shell command that applies `command`, such as "view", to the same run.
    /// It has `--seed` only if that may be needed.
    pub(super) fn command(&self, command: &str, options: &[&str]) -> String {
        let arguments = match self.overridden {
            Overridden::No => &self.arguments[..1],
            Overridden::Yes => &self.arguments,
        };
        let program = program_path();
        let arguments = [&[&*shell_words(arguments)], options].concat().join(" ");
        format!("{program} {command} {arguments} {}", tested_program::program_arguments(self))
            .trim_end()
            .to_owned()
    }

    /// Returns the command `run` with these quoted arguments.
    /// It also works for commands without `--bin`, such as `merge`, which take the program from the scenario.
    pub(super) fn run_command(&self, args: &str) -> String {
        format_run_command(args, &tested_program::program_arguments(self))
    }
}

/// Returns the figures for a table over many runs: those in `requested`, or the default figures if
/// `requested` is empty.
pub(super) fn columns(requested: &[String], loaded: &LoadedScenario<'_>) -> Result<Vec<Column>, Failure> {
    let columns = columns::columns(requested, &loaded.scenario, loaded.registry_entry.figures);
    columns.map_err(|text| Failure::usage(format!("--figures: {text}")))
}

/// Like [`columns()`], for runs stored in these folders.
/// Omits default figures that some folder lacks, as those of older versions may.
pub(super) fn stored_columns(
    requested: &[String],
    loaded: &LoadedScenario<'_>,
    folders: &[&Path],
) -> Result<Vec<Column>, Failure> {
    let LoadedScenario { scenario, registry_entry, .. } = loaded;
    match folders.iter().filter_map(|folder| stored_figure_keys(folder)).reduce(|a, b| &a & &b) {
        Some(stored_figures) if requested.is_empty() => {
            Ok(columns::default_columns_among(scenario, registry_entry.figures, &stored_figures))
        }
        Some(_) | None => columns(requested, loaded),
    }
}

/// Like [`stored_columns`], but appends the byte counts to the default columns if the scenario measures
/// bytes.
pub(super) fn table_columns(
    requested: &[String],
    loaded: &LoadedScenario<'_>,
    folders: &[&Path],
) -> Result<Vec<Column>, Failure> {
    let mut table = stored_columns(requested, loaded, folders)?;
    if requested.is_empty() && loaded.scenario.bytes {
        let shows_cost_per_value = table.iter().any(|column| column.name == COST);
        let names = ["bytes_per_value", "bytes_per_node_s"].map(str::to_owned);
        let mut byte_columns = columns(if shows_cost_per_value { &names } else { &names[1..] }, loaded)?;
        byte_columns.retain(|column| !table.contains(column));
        table.extend(byte_columns);
    }
    Ok(table)
}

/// Makes clap accept scenario paths and program arguments that are not UTF-8.
/// [`from_os`] encodes them, and [`to_path`] decodes them.
pub(super) fn allow_non_utf8_arguments(command: clap::Command) -> clap::Command {
    let parser = || OsStringValueParser::new().map(|text| from_os(&text));
    let set_parser = |arg: clap::Arg| match arg.get_id().as_str() {
        "scenario" | "input" | "args" => arg.value_parser(parser()),
        _ => arg,
    };
    command.mut_subcommands(|command| command.mut_args(set_parser))
}

/// Reads and validates a scenario, with `overrides` applied.
/// `name` is a file path or the name of a built-in scenario.
pub(super) fn load<'a>(
    protocols: &'a Protocols,
    name: &str,
    overrides: &Overrides,
) -> Result<LoadedScenario<'a>, Failure> {
    load_document(protocols, name, read_document(name)?, overrides)
}

/// Reads a scenario as it is written, without validating it.
pub(super) fn read_document(name: &str) -> Result<Document, Failure> {
    let text = read_scenario(name)?;
    if is_trace(&text) {
        let text = format!(
            "{name}: this is a trace, not a scenario; `{} replay` prints it, and `view` shows it. All other commands need the scenario \
             of that run, with the same --seed",
            program_path()
        );
        return Err(Failure::usage(text));
    }

    Document::parse(name, &text).map_err(Failure::bad_scenario)
}

/// Like [`load`], for a document that is already parsed. `name` stands for the document in errors.
pub(super) fn load_document<'a>(
    protocols: &'a Protocols,
    name: &str,
    document: Document,
    overrides: &Overrides,
) -> Result<LoadedScenario<'a>, Failure> {
    load_with(protocols, name, document, overrides, Source::CommandLine)
}

/// Like [`load_document`], for `overrides` that are a point of a sweep.
pub(super) fn load_varied<'a>(
    protocols: &'a Protocols,
    document: Document,
    overrides: &Overrides,
) -> Result<LoadedScenario<'a>, Failure> {
    load_with(protocols, "the sweep", document, overrides, Source::Sweep)
}

/// Loads a document. `source` says where `overrides` were written.
fn load_with<'a>(
    protocols: &'a Protocols,
    name: &str,
    mut document: Document,
    overrides: &Overrides,
    source: Source,
) -> Result<LoadedScenario<'a>, Failure> {
    let program = protocols.program();
    let file = program.and_then(|program| program.system_file());
    let labels = NodeLabels::show(file.map_or_default(|file| file.node_names()));

    // The scenario may leave its workload to the system file.
    if let Some(deployment) = file
        && !has_key(&document, "workload")
        && overrides.set.iter().any(|assignment| assignment.starts_with("workload."))
    {
        system_file::add_defaults(&mut document, deployment);
    }

    if let Some(deployment) = file {
        for change in system_file::follow_longer_limits(&mut document, deployment) {
            named_file::print_once(format!("note: {name}: {change}"));
        }
    }

    for assignment in &overrides.set {
        let is_malformed =
            assignment.split_once('=').is_none_or(|(path, _)| path.split('.').any(str::is_empty));
        if is_malformed {
            let error =
                document.set(assignment).expect_err("an assignment without a key or without `=` is an error");
            return Err(Failure::usage(error));
        }

        check_protocol_or_workload_name(&document, assignment)?;
        round_trips::note_ineffective(&document, assignment);
        apply_assignment(&mut document, assignment)?;
    }

    if overrides.bytes {
        document.set("bytes=true").map_err(Failure::bad_scenario)?;
    }
    if let Some(seed) = overrides.seed {
        document.set(&format!("seed={seed}")).map_err(Failure::bad_scenario)?;
    }

    let source_of = |key: &str| {
        let mut paths = overrides.set.iter().filter_map(|assignment| assignment.split('=').next());
        let is_set = paths.any(|path| key == path || key.starts_with(&format!("{path}.")));
        if is_set { source } else { Source::Scenario }
    };
    let latency_guess = edges::inline_graph(name, &source_of, &mut document)?;
    round_trips::inline_matrix(name, &source_of, &mut document)?;
    tested_program::migrate_about(&mut document);

    let saved_program = tested_program::saved_program(&document);
    let saved_system = document
        .get::<SystemChoices>("system")
        .and_then(Result::ok)
        .filter(|system| !system.roles.is_empty());

    if let Some(program) = program
        && let Some(deployment) = file
    {
        if system_file::omits_final_requests(&document, deployment) {
            let text = "`operations` also replaces the final requests; list those in `system.final_requests`";
            named_file::print_once(format!("note: {text}"));
        }
        system_file::fit_scenario(&mut document, deployment, &program.options.env)?;
    }

    let date_assignment = protocols.start_date().and_then(|date| choose_start_date(&document, date));
    if let Some(assignment) = &date_assignment {
        document.set(assignment).map_err(Failure::bad_scenario)?;
    }

    fill_in_protocol(protocols, &mut document, saved_program.is_some() || program.is_some())?;
    let named_entry =
        document.root().find("protocol").and_then(|choice| protocols.find(choice.keys().first()?));
    let with_names = named_entry.map(|entry| with_role_names(entry.protocol, &document));
    let contents = ScenarioFile::read(with_names.as_deref().unwrap_or(&document)).map_err(|error| {
        let is_cause = |assignment: &&String| assignment.split('=').next() == Some(&error.path);
        let cause = overrides.set.iter().rfind(is_cause);
        let hint = cause.and_then(|assignment| suggest_full_key(protocols, &document, assignment));
        Failure::bad_scenario(hint.unwrap_or_else(|| error.to_string()))
    })?;

    let ScenarioFile { scenario, anchors, found } = contents;
    let Some(registry_entry) = protocols.find(&scenario.protocol.name) else {
        let name = &scenario.protocol.name;
        let error = unknown_protocol(protocols, name).under_key(name).under_key("protocol");
        return Err(Failure::bad_scenario(document.locate_error(error)));
    };

    if date_assignment.is_some() && program.is_none() && registry_entry.subject().ambient == AmbientKind::Real
    {
        let advice = "For a program, add --bin PROGRAM --virtual";
        return Err(Failure::usage(format!("--start-date {DATE_WITHOUT_EFFECT}. {advice}")));
    }

    let scenario = registry_entry.protocol.in_full(&scenario, &document).map_err(|error| {
        let hint = explain_foreign_option(protocols, registry_entry.workload, &error);
        Failure::bad_scenario(hint.unwrap_or_else(|| error.to_string()))
    })?;

    // A program that replaces the nodes is told their ids.
    let labels =
        show_role_names(registry_entry.protocol, &scenario).filter(|_| program.is_none()).unwrap_or(labels);
    for (key, default) in nulls_with_defaults(&document, &scenario) {
        super::print_note(&format!("{key} cannot be switched off, so null gives its default, {default}"));
    }

    let is_overridden =
        !overrides.set.is_empty() || overrides.bytes || overrides.seed.is_some() || date_assignment.is_some();

    // Without "./" a file name such as `--seed.json` would be taken for an option.
    let path = if name.starts_with('-') { format!("./{name}") } else { name.to_owned() };
    let mut arguments = vec![path, "--seed".to_owned(), scenario.seed.to_string()];
    for assignment in overrides.set.iter().chain(&date_assignment) {
        arguments.extend(["--set".to_owned(), assignment.clone()]);
    }

    arguments.extend(overrides.bytes.then(|| "--bytes".to_owned()));
    let overridden = if is_overridden { Overridden::Yes } else { Overridden::No };
    Ok(LoadedScenario {
        registry_entry,
        scenario,
        document,
        overridden,
        saved_program,
        saved_system,
        anchors,
        found,
        labels,
        arguments,
        latency_guess,
    })
}

/// Returns the assignment that gives a scenario the date of the command line, if it needs one.
fn choose_start_date(document: &Document, date: StartDate) -> Option<String> {
    let has = |path: &str| has_key(document, path);
    match date {
        // A scenario that was saved from a run or has a digest describes one run, also without a date.
        StartDate::Default(_) if has("start_date") || has("tested_program") || has("expect.digest") => None,
        StartDate::Given(date) | StartDate::Default(date) => Some(format!("start_date={date}")),
    }
}

/// Returns the settings of the protocol that are null in the document but are on in the scenario, each with
/// its value.
fn nulls_with_defaults(document: &Document, scenario: &Scenario) -> Vec<(String, serde_json::Value)> {
    let path = format!("protocol.{}", scenario.protocol.name);
    let Some(Ok(written)) = document.get::<serde_json::Value>(&path) else { return Vec::new() };
    let used = serde_json::to_value(&scenario.protocol).unwrap_or_default();
    let mut pending = vec![(path, &written, &used[&scenario.protocol.name])];
    let mut found = Vec::new();
    while let Some((path, written, used)) = pending.pop() {
        let is_off = used.is_null() || *used == 0 || *used == "0s" || *used == false;
        if written.is_null() && !is_off && !used.is_object() {
            found.push((path, used.clone()));
            continue;
        }

        for (key, value) in written.as_object().into_iter().flatten() {
            pending.push((format!("{path}.{key}"), value, &used[key]));
        }
    }
    found
}

/// Applies one `--set KEY=VALUE`. The value of `protocol` may be in the short form `gossip:fanout=3`.
pub(super) fn apply_assignment(document: &mut Document, assignment: &str) -> Result<(), Failure> {
    let Some(protocol) = assignment.strip_prefix("protocol=").filter(|value| *value != "null") else {
        return document.set(assignment).map_err(Failure::bad_scenario);
    };
    let json = short_form::expand(protocol)
        .map_err(|error| Failure::bad_scenario(format!("--set protocol={error}")))?;
    document.set(&format!("protocol={json}")).map_err(Failure::bad_scenario)
}

/// Gives a scenario without `protocol` the first protocol of its workload, for an external program to
/// replace.
fn fill_in_protocol(
    protocols: &Protocols,
    document: &mut Document,
    has_program: bool,
) -> Result<(), Failure> {
    let root = document.root();
    let is_missing = root.child("protocol").is_none_or(|protocol| protocol.json() == "null");

    // Parsing the scenario reports a misspelt key, and a file that is no scenario.
    let is_misspelt = |key: &&str| *key != "protocol" && nearest(key, &["protocol"]).is_some();
    let workload = root.child("workload").filter(|_| is_missing && !root.keys().iter().any(is_misspelt));
    let Some(workload) = workload else { return Ok(()) };
    let to_failure = |error| Failure::bad_scenario(document.locate_error(error));
    let Some(&workload) = workload.keys().first() else { return Ok(()) };
    let Some(entry) = protocols.default_for(workload) else {
        let error = unknown_workload(protocols, workload);
        return Err(to_failure(error.under_key(workload).under_key("workload")));
    };

    let protocol = serde_json::json!({ entry.name: {} });
    if !has_program && !entry.is_own_default() {
        let text = format!(
            "the key `protocol` is missing; add \"protocol\": {protocol} for a built-in protocol, or run your own \
             program as the nodes with --bin PROGRAM --virtual"
        );
        return Err(to_failure(ScenarioError::at("", text)));
    }

    document.set(&format!("protocol={protocol}")).map_err(Failure::bad_scenario)
}

/// Suggests the full path for a bare key, as in `--set period=1s`.
/// Tries the protocol, the workload and the network, and picks the first path that makes the scenario valid.
fn suggest_full_key(protocols: &Protocols, document: &Document, assignment: &str) -> Option<String> {
    let (key, value) = assignment.split_once('=')?;
    let root = document.root();
    let path_in = |section: &str| Some(format!("{section}.{}.{key}", root.find(section)?.keys().first()?));
    let paths = [path_in("protocol"), path_in("workload"), Some(format!("network.{key}"))];
    let mut base = document.clone();
    base.remove_key(key);

    let is_valid = |path: &str| {
        let mut document = base.clone();
        let Ok(_) = document.set(&format!("{path}={value}")) else { return false };
        let Ok(scenario) = Scenario::read(&document) else { return false };
        let registry_entry = protocols.find(&scenario.protocol.name);
        registry_entry.is_some_and(|entry| entry.protocol.in_full(&scenario, &document).is_ok())
    };

    let path = paths.iter().find_map(|path| path.as_deref().filter(|path| is_valid(path)))?;
    Some(format!("--set {}: unknown key `{key}`; did you mean `{path}`?", truncate_chars(assignment, 60)))
}

/// Explains an error in an option such as `--key-count`, if that option is for a setting that only other
/// workloads have.
fn explain_foreign_option(protocols: &Protocols, workload: &str, error: &ScenarioError) -> Option<String> {
    let key = error.path.strip_prefix(&format!("workload.{workload}."))?;
    let option = Some(&error.place).filter(|place| **place == format!("--{}", key.replace('_', "-")))?;
    let entries = protocols.one_for_each_workload().filter(|entry| entry.has_workload_setting(key));
    let others: Vec<&str> = entries.map(|entry| entry.workload).collect();
    (!others.is_empty() && !others.contains(&workload)).then(|| {
        format!(
            "{option} does not apply to the workload {workload}; remove it. It is for {}",
            others.join(", ")
        )
    })
}

/// Returns the error for an unknown protocol.
/// If no known name is similar, it explains how to run a node from the user's own crate.
pub(super) fn unknown_protocol(protocols: &Protocols, name: &str) -> ScenarioError {
    if [HOST_PROTOCOL, NODE_TEST_PROTOCOL].contains(&name) {
        let text = format!(
            "only its own test can run this saved failure: `{REPLAY_VARIABLE}=FILE cargo test` repeats it. To \
             see the run, give `rumormill view` the trace (*.jsonl) that the test then writes to target/rumormill"
        );
        return ScenarioError::at("", text);
    }

    let names: Vec<&str> = protocols.iter().map(|protocol| protocol.name).collect();
    let mut error = ScenarioError::unknown_name("protocol", name, &names);
    if nearest(name, &names).is_none_or(|similar| similar.len().abs_diff(name.len()) > 1) {
        error.text +=
            "; to use a node from your own crate, start the program of that crate: `cargo run` in its folder";
    }
    error
}

/// Returns the error for a workload that no protocol serves.
pub(super) fn unknown_workload(protocols: &Protocols, name: &str) -> ScenarioError {
    if let Some(text) = describe_rust_only_workload(name) {
        return ScenarioError::at("", text);
    }

    let names: Vec<_> = protocols.one_for_each_workload().map(|entry| entry.workload).collect();
    ScenarioError::unknown_name("workload", name, &names)
}

/// Explains a workload of the library that no built-in protocol serves. Returns `None` for other names.
pub(super) fn describe_rust_only_workload(name: &str) -> Option<String> {
    if name == "convergence" {
        let text = "the workload `convergence` is only for nodes in Rust, which supply its types. To compare the \
                    replicas of a program, write a system file with a check that has `equal = true` \
                    (docs/guides/crdts.md)";
        return Some(text.to_owned());
    }

    [Channel::NAME, ReplicatedLog::NAME].contains(&name).then(|| {
        format!(
            "the workload `{name}` is only for your own nodes in Rust, whose events it judges \
             (docs/reference/workloads.md)"
        )
    })
}

/// Rejects `--set protocol.NAME...` or `--set workload.NAME...` if NAME is not the scenario's protocol or
/// workload.
fn check_protocol_or_workload_name(document: &Document, assignment: &str) -> Result<(), Failure> {
    let path = assignment.split('=').next().unwrap_or_default();
    let mut keys = path.split('.');
    let (Some(section @ ("protocol" | "workload")), Some(name)) = (keys.next(), keys.next()) else {
        return Ok(());
    };

    let names = document.root().find(section).map_or_default(|item| item.keys());
    if names.contains(&name) {
        return Ok(());
    }

    let error = match names.as_slice() {
        [current] if nearest(name, &[current]).is_none() => ScenarioError::at(
            name,
            format!(
                "the scenario has the {section} {current}; to replace it, write --set '{section}={{\"{name}\":{{}}}}', with its settings"
            ),
        ),
        names => ScenarioError::unknown_name("key", name, names).under_key(name),
    };

    let error = error.under_key(section);
    Err(Failure::bad_scenario(error.with_position(format!("--set {assignment}"))))
}

/// Returns the text of the built-in scenario of this name.
/// Returns `None` if a file has the same name, because the file takes priority.
pub(super) fn find_builtin_text(name: &str) -> Option<&'static str> {
    let path = to_path(name);
    let builtin = rumormill_scenarios::ALL.iter().find(|builtin| builtin.name == name);
    builtin.filter(|_| !path.exists() || path.is_dir()).map(|builtin| builtin.text)
}

/// Returns the text of a scenario file or a built-in scenario.
/// For an unknown name, the error suggests a similar one.
pub(super) fn read_scenario(name: &str) -> Result<String, Failure> {
    let path = &*to_path(name);
    if let Some(text) = find_builtin_text(name) {
        return Ok(text.to_owned());
    }

    let names = rumormill_scenarios::names();
    if !path.exists() {
        let error = format!("{name}: no such file, and no scenario of that name");
        if to_path(&format!("{name}.json")).exists() {
            return Err(Failure::usage(format!("{error}; did you mean `{name}.json`?")));
        }

        // For `quickstart.json` the error suggests the built-in `quickstart`.
        let stem = path.file_stem().and_then(|stem| stem.to_str()).unwrap_or(name);
        let hint =
            nearest(stem, &names).map_or(String::new(), |similar| format!("; did you mean `{similar}`?"));
        return Err(Failure::usage(format!("{error}{hint}\n  scenarios: {}", names.join(", "))));
    }

    if path.is_dir() {
        let text = format!("{name}: this is a folder; name a scenario file, or one of: {}", names.join(", "));
        return Err(Failure { exit: Exit::Io, text });
    }

    encoding::decode(read_bytes(name, path)?)
        .map_err(|error| Failure::bad_scenario(format!("{name}:{}: {error}", error.line)))
}
