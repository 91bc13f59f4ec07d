//! The system file of a command: when `rumormill.toml` is used without an option, how it is read, and how a
//! scenario is fitted to it.
//!
//! A scenario only names what the file has. If it names another role, node or variable, it is rejected before
//! any command runs. The checks are always those of the file as it is now.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::error::ErrorKind;
use rumormill_engine::scenario::document::{Document, ScenarioError};
use rumormill_engine::scenario::maelstrom_timeout;
use rumormill_engine::scenario::names::with_node_names;
use rumormill_engine::scenario::system::SystemChoices;
use rumormill_harness::secret_variables::{MIN_SECRET_BYTES, list_secret_values};
use rumormill_node::base::text::file_names::to_path;
use rumormill_node::time::Span;
use rumormill_programs::deployment::{DEFAULT_SETTLE, Deployment, FILE_NAME, REQUESTS, Scalar};
use rumormill_programs::encoding;
use serde_json::{Value, json};

use super::load::read_bytes;
use super::{Exit, Failure, print_note, program_support, regress};
use crate::campaign::known;
use crate::campaign::save::{has_key, sanitize_file_name};
use crate::registry::Protocols;
use crate::report::commands::{program_path, set_secret_options, to_public_option};

/// The value of `--system` that stands for no option. Commands in reports leave it out.
pub(super) const HERE: &str = ".";

/// Adds `--system` to a command line that names no nodes, if the working directory has a system file and the
/// command needs one.
pub(super) fn add_default(
    mut words: Vec<OsString>,
    command: impl FnOnce() -> clap::Command,
) -> Vec<OsString> {
    if !Path::new(FILE_NAME).exists() {
        return words;
    }

    let mut command = command().ignore_errors(true);
    let Ok(matches) = command.try_get_matches_from_mut(&words) else { return words };
    let Some((name, matches)) = matches.subcommand() else { return words };
    let has = |id: &&str| matches.try_contains_id(id).unwrap_or(false);
    let takes_programs = command
        .find_subcommand(name)
        .is_some_and(|command| command.get_arguments().any(|arg| arg.get_id() == "bin"));
    if !takes_programs || ["system", "bin", "server", "client", "protocol"].iter().any(has) {
        return words;
    }

    let is_needed = if matches!(name, "test" | "hunt") && !has(&"scenario") {
        if has(&"node_count") && !has(&"workload") {
            print_note(&format!("{FILE_NAME} is used, so set `count` in its roles"));
        }

        if has(&"workload") {
            print_note(&format!(
                "{FILE_NAME} is not used, because -w alone tests a built-in protocol; for that file, add --system {FILE_NAME}"
            ));
        }
        !has(&"workload")
    } else {
        let inputs = ["scenario", "input"].map(|id| matches.try_get_many::<String>(id).ok().flatten());
        let inputs: Vec<String> = inputs.into_iter().flatten().flatten().cloned().collect();
        let files = if name == "regress" { regress::list_files(&inputs) } else { inputs };
        let mut changes = matches.try_get_many::<String>("set").ok().flatten().into_iter().flatten();

        // An option such as --env needs a program. That error must not hide why the file cannot be read.
        let lacks_program = || {
            let parsed = command.clone().ignore_errors(false).try_get_matches_from(&words);
            parsed.is_err_and(|error| error.kind() == ErrorKind::MissingRequiredArgument)
        };

        !changes.any(|change| change.starts_with("protocol"))
            && (files.iter().any(|file| needs_system_file(file))
                || (files.iter().any(|file| is_broken_file(file)) && lacks_program()))
    };

    if let Some(position) = words.iter().skip(1).position(|word| word == name).filter(|_| is_needed) {
        words.insert(position + 2, format!("--system={HERE}").into());
    }
    words
}

/// Returns whether a file has a scenario that was saved from a system file, or that says nothing about its
/// nodes.
pub(super) fn needs_system_file(name: &str) -> bool {
    let Some(document) = read_document(name) else { return false };
    let has = |key: &str| has_key(&document, key);
    let is_scenario = ["name", "faults", "nemesis", "operations", "workload"].into_iter().any(has);
    has("system") || (is_scenario && !has("protocol") && !has("tested_program"))
}

/// Returns whether a name is that of a file which is missing or is not JSON.
fn is_broken_file(name: &str) -> bool {
    let path = to_path(name);
    if path.exists() { path.is_file() && read_document(name).is_none() } else { path.extension().is_some() }
}

pub(super) fn read_document(name: &str) -> Option<Document> {
    // A pipe can be read only once.
    let path = Some(to_path(name)).filter(|path| path.is_file())?;
    let text = encoding::decode(read_bytes(name, &path).ok()?).ok()?;
    Document::parse(name, &text).ok()
}

/// Reads and checks a system file, or the one in a folder.
pub(super) fn load(path: &Path, protocols: &Protocols) -> Result<Deployment, Failure> {
    let path: PathBuf = match path {
        _ if path == Path::new(HERE) => FILE_NAME.into(),
        _ if path.is_dir() => path.join(FILE_NAME),
        _ => path.to_owned(),
    };
    let name = path.display().to_string();
    if cfg!(not(feature = "programs")) {
        return Err(program_support::reject(&name));
    }

    if !path.exists() {
        let text =
            format!("{name}: there is no such system file; `{} new --system` writes one", program_path());
        return Err(Failure { exit: Exit::Usage, text });
    }

    let mut deployment =
        Deployment::parse(&path, read_bytes(&name, &path)?).map_err(Failure::bad_scenario)?;
    if protocols.default_for(deployment.workload()).is_none() {
        let error = super::load::unknown_workload(protocols, deployment.workload());
        return Err(to_failure(&deployment, error.under_key("clients.workload")));
    }

    known::check_names(&deployment).map_err(|error| to_failure(&deployment, error))?;
    for warning in known::list_warnings(&deployment) {
        super::print_note(&format!("warning: {}", to_failure(&deployment, warning).text));
    }

    let folder = deployment.to_absolute(".");
    let folder_name = folder.file_name().map(|name| sanitize_file_name(&name.to_string_lossy()));
    deployment.name.get_or_insert(folder_name.unwrap_or_else(|| "system".to_owned()));
    Ok(deployment)
}

/// Returns an error in a system file, with its line.
pub(super) fn to_failure(deployment: &Deployment, error: ScenarioError) -> Failure {
    match &deployment.file {
        Some(file) => Failure::bad_scenario(file.locate(error)),
        None => Failure::usage(format!("{}: {}", error.path, error.text)),
    }
}

/// Lets `--env` replace a variable of the file.
/// One of `[vary]` then has only the value that the option gives it.
///
/// Scenarios have the values of `[vary]`. So a variable leaves that table if its value may be a secret.
pub(super) fn apply_variables(deployment: &mut Deployment, options: &[String]) {
    for option in options {
        let (name, value) = option.split_once('=').unzip();
        let name = name.unwrap_or(option);
        deployment.env.shift_remove(name);
        let Some(values) = deployment.vary.get_mut(name) else { continue };

        let value = value.map_or_else(|| read_variable(name).unwrap_or_default(), str::to_owned);
        match values.iter().find(|listed| listed.to_string() == value).cloned() {
            Some(listed) => *values = vec![listed],
            None if to_public_option(option) == name => _ = deployment.vary.shift_remove(name),
            None => *values = vec![Scalar(json!(value))],
        }
    }
}

/// Gives the templates of the file their variables. `options` are the values of `--env`.
pub(super) fn resolve_names(deployment: &mut Deployment, options: &[String]) -> Result<(), Failure> {
    let find_option = |name: &str| {
        let option = options.iter().rfind(|option| option.split('=').next() == Some(name))?;
        // A variable that is passed on and not set has an error of its own.
        let value = option.split_once('=').map(|(_, value)| value.to_owned());
        Some(value.or_else(|| read_variable(name)).unwrap_or_default())
    };

    deployment.clients.secrets =
        deployment.resolve_names(&find_option).map_err(|error| to_failure(deployment, error))?;

    // Another variable may contain a secret, as the URL of a database does.
    let mut secrets =
        list_secrets(deployment, options.iter().filter(|option| !option.contains('=')).cloned());
    secrets.retain(|secret| secret.len() >= MIN_SECRET_BYTES);
    let is_secret = |option: &&String| {
        option.split_once('=').is_some_and(|(name, value)| {
            deployment.clients.secrets.contains_key(name)
                || secrets.iter().any(|secret| value.contains(secret))
        })
    };

    set_secret_options(options.iter().filter(is_secret).cloned().collect());
    Ok(())
}

/// Returns the values of the variables that templates use, and the secret ones among those with these
/// `names`. A value that `[vary]` lists is no secret.
pub(super) fn list_secrets(deployment: &Deployment, names: impl Iterator<Item = String>) -> Vec<String> {
    let is_varied = |name: &String| {
        let mut listed = deployment.vary.get(name).into_iter().flatten();
        listed.any(|listed| Some(listed.to_string()) == read_variable(name))
    };

    let inherited = list_secret_values(names.filter(|name| !is_varied(name)));
    deployment.clients.secrets.values().cloned().chain(inherited).collect()
}

#[expect(clippy::disallowed_methods, reason = "the command line may look at its environment")]
pub(super) fn read_variable(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

/// Returns whether a scenario lists its requests in place of the file's load, and says nothing about final
/// ones. A saved scenario has roles.
pub(super) fn omits_final_requests(document: &Document, deployment: &Deployment) -> bool {
    let has = |path| has_key(document, path);
    (deployment.clients.requests.is_some() || !deployment.clients.final_requests.is_empty())
        && has("operations")
        && !has("system.final_requests")
        && !has("system.roles")
}

/// Gives a saved scenario the `settle` and the `timeout` of the file, if the file has raised them since.
/// Returns a sentence for each.
pub(super) fn follow_longer_limits(document: &mut Document, deployment: &Deployment) -> Vec<String> {
    let saved = document.get::<SystemChoices>("system").and_then(Result::ok);
    let Some(saved) = saved.filter(|saved| !saved.roles.is_empty()) else { return Vec::new() };

    let mut changes = Vec::new();
    let limits = deployment.to_choices().limits;
    for (key, default) in [("settle", DEFAULT_SETTLE), ("timeout", maelstrom_timeout(REQUESTS, Span::ZERO))] {
        let Some(&limit) = limits.get(key) else { continue };
        let own = document.get::<Span>(key).and_then(Result::ok).unwrap_or(default);
        let is_raised = saved.limits.get(key).is_some_and(|earlier| *earlier < limit);
        if is_raised && own < limit {
            *document = document.with_value(key, json!(limit).to_string());
            changes.push(format!("it runs with the `{key}` of {limit} that the system file has now"));
        }
    }
    changes
}

/// Gives a scenario the nodes, checks and variables of the file. `options` are the values of `--env`.
pub(super) fn fit_scenario(
    document: &mut Document,
    deployment: &Deployment,
    options: &[String],
) -> Result<(), Failure> {
    fit(document, deployment, options).map_err(|error| Failure::bad_scenario(document.locate_error(error)))
}

fn fit(document: &mut Document, deployment: &Deployment, options: &[String]) -> Result<(), ScenarioError> {
    let saved: SystemChoices = document.get::<Option<_>>("system").transpose()?.flatten().unwrap_or_default();
    let saved_names: Vec<String> =
        document.get::<Option<_>>("names").transpose()?.flatten().unwrap_or_default();
    let mut choices = deployment.to_choices();
    let names = deployment.node_names();
    let is_replaced = |name: &str| options.iter().any(|option| option.split('=').next() == Some(name));
    require_known(
        "role",
        "system.roles",
        saved.roles.keys(),
        &choices.roles.keys().cloned().collect::<Vec<_>>(),
    )?;

    require_known("node", "names", saved_names.iter(), &names)?;
    require_known(
        "variable",
        "system.settings",
        saved.settings.keys().filter(|name| !is_replaced(name)),
        &choices.vary.keys().cloned().collect::<Vec<_>>(),
    )?;

    for (name, value) in saved.settings.into_iter().filter(|(name, _)| !is_replaced(name)) {
        let value = deployment.to_listed_value(&name, value);
        if !choices.vary[&name].contains(&value) {
            let text = format!(
                "the system file does not list {value} in `vary.{name}`; add it there, or choose with --env {name}=VALUE"
            );
            return Err(ScenarioError::at(format!("system.settings.{name}"), text));
        }

        choices.settings.insert(name, value);
    }

    if saved_names.is_empty()
        && document.get::<usize>("nodes").and_then(Result::ok).is_some_and(|count| count != names.len())
    {
        return Err(ScenarioError::at(
            "nodes",
            format!("the system file has {}; remove this key", names.len()),
        ));
    }

    // The file has gained nodes, or has another order, so only names still mean the same.
    if !saved_names.is_empty() && saved_names != names {
        if document.root().find("deviations.0").is_some() {
            return Err(ScenarioError::at(
                "deviations",
                "these belong to other nodes than the system file has now; explore again",
            ));
        }
        *document = with_node_names(document);
    }

    choices.draws_counts = saved.draws_counts;
    choices.final_requests = saved.final_requests;
    choices.load_arguments = saved.load_arguments;
    choices.failure = saved.failure;
    choices.covered = saved.covered;
    choices.strict_disk = saved.strict_disk;
    choices.separate_changes = saved.separate_changes;

    // A saved scenario leaves out the keys that have the defaults of scenarios.
    if saved.roles.is_empty() {
        add_defaults(document, deployment);
    }

    let choices = serde_json::to_string(&choices).expect("choices can be written as JSON");
    for (key, json) in
        [("nodes", names.len().to_string()), ("names", json!(names).to_string()), ("system", choices)]
    {
        *document = document.with_value(key, json);
    }
    Ok(())
}

/// Returns an error if the scenario uses a name that the file lacks.
fn require_known<'a>(
    kind: &str,
    path: &str,
    mut used: impl Iterator<Item = &'a String>,
    known: &[String],
) -> Result<(), ScenarioError> {
    let Some(name) = used.find(|name| !known.contains(name)) else { return Ok(()) };
    let mut error = ScenarioError::at(
        path,
        format!("the system file has no {kind} `{name}`; add it, or name the right file with --system"),
    );
    error.allowed = known.to_vec();
    Err(error)
}

/// Sets the keys that a scenario leaves open, and the file does not.
pub(super) fn add_defaults(document: &mut Document, deployment: &Deployment) {
    let workloads = document.root().child("workload").map_or_default(|workload| workload.keys());
    let workload = format!("workload.{}", workloads.first().unwrap_or(&deployment.workload()));
    let models = Some(&deployment.clients.consistency_models)
        .filter(|models| !models.is_empty() && workloads.is_empty());
    let defaults: [(&str, Value); 11] = [
        ("name", json!(deployment.name)),
        ("workload", json!({})),
        (&workload, json!({})),
        (&format!("{workload}.time_limit"), json!(deployment.time_limit())),
        (&format!("{workload}.rate"), json!(deployment.clients.rate)),
        (&format!("{workload}.consistency_models"), json!(models)),
        ("concurrency", json!(deployment.client_count())),
        ("timeout", json!(deployment.clients.timeout)),
        ("settle", json!(deployment.settle)),
        ("network", json!({})),
        ("network.latency", json!({ "constant": deployment.latency() })),
    ];

    for (path, value) in defaults {
        if !value.is_null() && !has_key(document, path) {
            *document = document.with_value(path, value.to_string());
        }
    }
}
