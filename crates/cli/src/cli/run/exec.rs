//! `run --exec`: repeats a run up to a moment, runs a command on a node, and prints the command's output in
//! place of a report.

use std::io::Write;

use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_node::base::rounded::{format_span, format_time};
use rumormill_node::base::text::printable;
use rumormill_node::id::{NodeId, abbreviate_nodes};
use rumormill_node::time::{Span, Time};
use rumormill_programs::process::inspection::{Inspection, MAX_COMMAND_TIME, MAX_STDOUT_BYTES, Stage};
use rumormill_programs::report::ci_log::escape_commands;

use super::run_traced;
use crate::campaign::tracing::RecordOptions;
use crate::cli::load::LoadedScenario;
use crate::cli::{CliResult, Failure, ignore_closed_pipe, print_note};
use crate::interrupt::Interrupt;
use crate::report::terminal::Terminal;

const NEEDS_DISKS: &str =
    "--exec needs nodes with simulated disks: a system file, --client, or --bin --virtual --disk";

/// Exits with 0 if the command succeeds, and with 1 otherwise.
pub(super) fn run(
    loaded: &LoadedScenario<'_>,
    moment: &str,
    command: &str,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let (node, at) = parse_moment(moment, loaded)?;
    let pool = loaded
        .subject()
        .program
        .map(|program| program.pool)
        .filter(|pool| pool.system().disk.is_some())
        .ok_or_else(|| Failure::usage(NEEDS_DISKS))?;

    pool.replace_inspection(Some(Inspection::new(node, at, command.to_owned())));
    let outcome = run_traced(loaded, RecordOptions::default(), &Interrupt::install()?);
    let inspection = pool.replace_inspection(None);
    let summary = outcome?.summary;
    let inspection = inspection.filter(|inspection| inspection.stage != Stage::Waiting);
    let inspection = inspection.ok_or_else(|| Failure::usage(NEEDS_DISKS))?;

    write_stdout(inspection.stdout.strip_suffix(b"\n").unwrap_or_default(), terminal, out)?;
    for line in inspection.log.take().iter().filter(|line| line.at <= inspection.deadline()) {
        print_note(&line.text);
    }

    if inspection.stdout.len() > MAX_STDOUT_BYTES {
        print_note(&format!("note: only the first {} MiB of stdout are kept", MAX_STDOUT_BYTES >> 20));
    }

    let stop =
        summary.problems.first().filter(|problem| ProblemKind::of(problem) != Some(ProblemKind::Interrupted));
    if let Some(problem) = stop.filter(|_| inspection.end.is_none()) {
        print_note(&format!("note: {}", problem.text));
    }

    print_note(&format!("note: {}", describe_end(&inspection)));
    Ok(u8::from(inspection.end.is_none_or(|(status, _)| status != 0)))
}

/// Writes the bytes as they are, unless a terminal or the log of a CI would obey them.
fn write_stdout(bytes: &[u8], terminal: Terminal, out: &mut dyn Write) -> Result<(), Failure> {
    let text = String::from_utf8_lossy(bytes);
    let escape_line = |line: &str| line.split('\t').map(printable).collect::<Vec<_>>().join("\t");
    let escaped = if terminal.is_interactive {
        text.split('\n').map(escape_line).collect::<Vec<_>>().join("\n")
    } else {
        escape_commands(&text).to_string()
    };
    let result = out.write_all(if escaped == text { bytes } else { escaped.as_bytes() });
    ignore_closed_pipe(result.and_then(|()| out.flush())).map_err(|error| Failure::stdout(&error))
}

fn parse_moment(text: &str, loaded: &LoadedScenario<'_>) -> Result<(NodeId, Time), Failure> {
    let to_failure = |advice: String| Failure::usage(format!("--exec {text}: {advice}"));
    let (name, time) =
        text.split_once('@').ok_or_else(|| to_failure("write NODE@TIME, such as n1@4.2s".to_owned()))?;
    let members = loaded.scenario.members();
    let node = loaded.labels.find(name).filter(|node| members.contains(*node)).ok_or_else(|| {
        to_failure(format!(
            "the run has no node {name}; it has {}",
            abbreviate_nodes(&members.iter().collect::<Vec<_>>())
        ))
    })?;

    Ok((node, Time::ZERO + time.parse::<Span>().map_err(|error| to_failure(error.to_string()))?))
}

fn describe_end(inspection: &Inspection) -> String {
    let Inspection { node, at, stage, end, .. } = *inspection;
    let place = match stage {
        Stage::Alone(time) if time < at => {
            format!("at {}, when the run ended, with only the files of {node}", format_time(time))
        }
        Stage::Alone(_) => format!("at {}, with only the files of {node}", format_time(at)),
        Stage::Waiting | Stage::WithServer => format!("at {} on {node}", format_time(at)),
    };

    let result = match end {
        Some((status, _)) => format!("exited with status {status}"),
        None => format!("did not end within {}, or before its node did", format_span(MAX_COMMAND_TIME)),
    };
    format!("{place}, the command {result}. The run stops there, without a verdict")
}
