//! `judge`: checks a history that was recorded elsewhere, and reports it like a run.

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use rumormill_diagram::transcript::Window;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::txn::config::Config as TxnConfig;
use rumormill_node::base::text::file_names::from_os;
use rumormill_node::value::Value;
use rumormill_programs::recording::Recorder;

use super::page::{Annotations, Html, RunPage};
use super::{CliResult, Failure, output_paths, print, shell_words, text_file};
use crate::history::{History, MAX_BYTES, Rename, Settings, WorkloadKind, check_size, normalize_numbers};
use crate::report::commands::program_path;
use crate::report::short::HistoryReport;
use crate::report::terminal::{Row, Terminal};

/// The files in which Jepsen and Maelstrom save the history of a test, the best first.
const STORED_HISTORIES: [&str; 3] = ["history.edn", "history.txt", "jepsen.log"];

/// Minimum size of a plain file whose operations are counted before it is parsed, in bytes.
/// A smaller one cannot have too many.
const MIN_COUNTED_BYTES: usize = 50_000_000;

const AFTER_HELP: &str = r#"Examples:
  rumormill judge -w lin-kv store/latest/history.edn --html history.html
  rumormill judge -w txn-list-append history.json --consistency-models serializable
  rumormill judge -w set log.jsonl --rename put-item=add,worker=client

The forms of a history:
  Jepsen's EDN or JSON, in one vector or one entry after the other
    {:process 0, :type :invoke, :f :write, :value 3}
    {:process 0, :type :ok, :f :write, :value 3}
  Jepsen's log, or its history.txt
    INFO  jepsen.util - 0  :invoke  :write  3
  JSON Lines with one operation each; "outcome" is ok, fail or info
    {"client":0, "op":"write", "key":"x", "value":3, "start":0.1, "end":0.4}
  a trace, as --trace writes it

Exit codes: 0 pass; 1 fail; 2 nothing to judge, or undecided; 65 bad history"#;

#[derive(clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct Args {
    /// The history: a file, Jepsen's folder of a test, or - for stdin.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// What the operations mean, such as lin-kv. By default, the only workload that fits them.
    #[arg(short, long, value_enum, hide_possible_values = true)]
    #[arg(long_help = "What the operations mean. By default, the only workload that fits them.\n\n\
        lin-kv, txn-list-append, txn-rw-register, g-set, broadcast, g-counter, pn-counter, unique-ids or echo. Jepsen's names work, too: \
        register, cas-register, mutex, list-append, rw-register, set, set-full and counter.")]
    workload: Option<WorkloadKind>,
    /// The models that transactions must satisfy.
    /// Separate them by commas; the default is strict-serializable.
    #[arg(long, value_name = "MODELS", value_delimiter = ',')]
    consistency_models: Vec<String>,
    /// The value of each register at the start, as JSON. The default is null.
    #[arg(long, value_name = "VALUE", value_parser = |json: &str| Value::parse(&normalize_numbers(json)), allow_negative_numbers = true)]
    initial: Option<Value>,
    /// Say what the file's names of operations, keys, outcomes and errors mean, such as
    /// put-item=add,worker=client. KEY= ignores a key.
    #[arg(long, value_name = "YOURS=OURS", value_delimiter = ',')]
    rename: Vec<Rename>,
    /// Fail what Jepsen accepts, and is otherwise a warning: a transaction that reads a value that nothing
    /// writes, or a process whose last read of a set lacks a value.
    #[arg(long)]
    strict: bool,
    /// Print the result as JSON.
    #[arg(long, help_heading = super::OUTPUT)]
    json: bool,
    #[command(flatten)]
    html: Html,
}

pub(super) fn judge(args: &Args, terminal: Terminal, out: &mut dyn Write) -> CliResult {
    let path = find_file(&args.file)?;
    output_paths::check_conflicts(&[("the history", path.clone())], &[args.html.to_output()])?;

    let settings = Settings {
        transactions: args.to_txn_config()?,
        initial: args.initial.clone(),
        is_strict: args.strict,
    };

    let name = if is_stdin(&path) { "stdin".to_owned() } else { path.display().to_string() };
    let to_failure = |error| Failure::bad_scenario(format!("{name}: {error}"));
    let text = read_text(&path, &name, &args.rename)?;
    let history = History::read(&text, &args.rename).map_err(to_failure)?;
    let workload = args.workload.map_or_else(|| history.infer_workload(), Ok).map_err(to_failure)?;
    args.check_options(workload)?;

    let judgement = history.judge(workload, &settings).map_err(to_failure)?;
    let models = match &args.consistency_models[..] {
        [] if workload.has_transactions() => "strict-serializable".to_owned(),
        models => models.join(", "),
    };

    let command = args.format_command(workload);
    let report = HistoryReport {
        name: &name,
        workload,
        models: &models,
        history: &history,
        judgement: &judgement,
        command: &command,
    };

    if args.json {
        print(out, &report.json())?;
    } else {
        let wants_page = judgement.summary.verdict == Verdict::Fail && args.html.html.is_none();
        let hint = wants_page.then(|| Row::command("see it", &format!("{command} --html history.html")));
        print(out, &report.text(terminal, hint.into_iter().collect::<Vec<_>>()))?;
    }

    if args.html.html.is_some() {
        write_page(&report, &args.html)?;
    }

    Ok(crate::results::exit_code(report.judgement.summary.verdict))
}

impl Args {
    fn to_txn_config(&self) -> Result<TxnConfig, Failure> {
        if self.consistency_models.is_empty() {
            return Ok(TxnConfig::default());
        }
        serde_json::from_value(serde_json::json!({ "consistency_models": self.consistency_models }))
            .map_err(|error| Failure::usage(format!("--consistency-models: {error}")))
    }

    /// Refuses options that would have no effect.
    fn check_options(&self, workload: WorkloadKind) -> Result<(), Failure> {
        let name = workload.name();
        if !self.consistency_models.is_empty() && !workload.has_transactions() {
            return Err(Failure::usage(format!(
                "--consistency-models: {name} has no transactions; remove the option"
            )));
        }

        if self.initial.is_some() && ![WorkloadKind::LinKv, WorkloadKind::TxnRwRegister].contains(&workload) {
            return Err(Failure::usage(format!("--initial: {name} has no registers; remove the option")));
        }
        Ok(())
    }

    /// Returns the command that gives the same verdict.
    fn format_command(&self, workload: WorkloadKind) -> String {
        let is_like_option = self.file.to_string_lossy().starts_with('-') && !is_stdin(&self.file);
        let file = if is_like_option { Path::new(".").join(&self.file) } else { self.file.clone() };
        let mut words =
            vec!["-w".to_owned(), workload.name().to_owned(), from_os(file.as_os_str()).to_string()];
        if !self.consistency_models.is_empty() {
            words.extend(["--consistency-models".to_owned(), self.consistency_models.join(",")]);
        }
        if let Some(initial) = &self.initial {
            words.extend(["--initial".to_owned(), initial.to_string()]);
        }

        if !self.rename.is_empty() {
            words.push(format!(
                "--rename={}",
                self.rename.iter().map(Rename::to_string).collect::<Vec<_>>().join(",")
            ));
        }

        words.extend(self.strict.then(|| "--strict".to_owned()));
        format!("{} judge {}", program_path(), shell_words(&words))
    }
}

fn is_stdin(path: &Path) -> bool {
    path == Path::new("-")
}

fn find_file(path: &Path) -> Result<PathBuf, Failure> {
    if !path.is_dir() {
        return Ok(path.to_owned());
    }
    STORED_HISTORIES.iter().map(|name| path.join(name)).find(|file| file.is_file()).ok_or_else(|| {
        Failure::usage(format!(
            "{}: this folder has no {}; name the file",
            path.display(),
            STORED_HISTORIES[0]
        ))
    })
}

fn read_text(path: &Path, name: &str, renames: &[Rename]) -> Result<String, Failure> {
    let to_failure = |error| Failure::io(name, &error);
    let (source, length): (Box<dyn Read>, u64) = if is_stdin(path) {
        (Box::new(io::stdin()), 0)
    } else {
        let file = File::open(path).map_err(to_failure)?;
        let length = file.metadata().map_err(to_failure)?.len();
        (Box::new(file), length)
    };

    let mut bytes = Vec::new();
    if length <= MAX_BYTES {
        bytes.reserve_exact(length as usize);
        source.take(MAX_BYTES + 1).read_to_end(&mut bytes).map_err(to_failure)?;
    }

    if length.max(bytes.len() as u64) > MAX_BYTES {
        let limit = format!("a history has at most {} MiB; split it by key", MAX_BYTES >> 20);
        return Err(Failure::bad_scenario(format!("{name}: this file is too large: {limit}")));
    }

    if text_file::is_packed(&bytes) || bytes.len() >= MIN_COUNTED_BYTES {
        check_size(text_file::unpack(&bytes), renames)
            .map_err(|error| Failure::bad_scenario(format!("{name}: this file is too large: {error}")))?;
    }

    text_file::decode(bytes, MAX_BYTES).map_err(|error| Failure::bad_scenario(format!("{name}: {error}")))
}

fn write_page(report: &HistoryReport<'_>, html: &Html) -> Result<(), Failure> {
    let mut recorder = Recorder::for_page(Window::ALL);
    report.history.replay(report.judgement, &mut recorder);
    let summary = report.to_summary();
    let page = RunPage {
        recording: &recorder.finish(),
        members: report.history.members.clone(),
        topology: None,
        topology_seed: None,
        name: report.name,
        subject: &summary.subject,
        report: Some(&summary),
        from: None,
        until: None,
        value: summary.first_problem_value(),
        annotations: Annotations::default(),
        regions: Vec::new(),
    };
    page.write(html)
}
