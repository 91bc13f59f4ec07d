//! The rows of a short report about a node that has stopped answering: since when, what its threads wait for,
//! and how to look closer.

use rumormill_node::base::rounded::format_time;
use rumormill_node::time::Span;
use rumormill_search::Summary;
use rumormill_search::judging::summary::hang::{Hang, StackDump};

use crate::report::terminal::Row;

/// Number of characters that certainly fit into a line of a row.
const LINE_CHARS: usize = 82;

/// A wait that begins less than this after the time that was named last has no time of its own.
const SAME_MOMENT: Span = Span::from_millis(100);

/// Returns at most three lines.
/// If the node cannot print its stacks, its waits may take the line of the command.
pub(super) fn to_rows(summary: &Summary, run_command: Option<&str>) -> Vec<Row> {
    let Some(hang) = &summary.programs.hang else { return Vec::new() };
    let run_command = run_command.filter(|_| summary.programs.has_client_programs);
    let has_stacks = run_command.is_some() && hang.stack_dump.is_some();
    let text = describe(hang, LINE_CHARS * if has_stacks { 2 } else { 3 });
    let mut rows = vec![Row::text("hang", &text)];
    if has_stacks || text.chars().count() <= 2 * LINE_CHARS {
        rows.extend(run_command.map(|command| offer_command(hang, command)));
    }
    rows
}

/// Names as many waits as fit, but at least one.
fn describe(hang: &Hang, max_chars: usize) -> String {
    let node = hang.node;
    let mut last_time = hang.first_request.as_ref().map(|(_, at)| *at);
    let mut text = match &hang.first_request {
        Some((request, at)) => format!("{node} hangs since `{request}` at {}:", format_time(*at)),
        None => format!("{node} has answered nothing since its restart:"),
    };
    if hang.waits.is_empty() {
        return text + " its threads seem idle, so the program itself may have dropped or queued the request";
    }

    for (index, wait) in hang.waits.iter().enumerate() {
        let time =
            wait.since.filter(|time| last_time.is_none_or(|last| !(last..last + SAME_MOMENT).contains(time)));
        let since = time.map_or_default(|time| format!(" since {}", format_time(time)));
        let peer = if wait.node == node { String::new() } else { format!("on {}, ", wait.node) };
        let clause = format!(" {peer}{} waiting for {}{since};", wait.waiter, wait.awaited);
        if index > 0 && text.chars().count() + clause.chars().count() > max_chars {
            return text + " ...";
        }

        text += &clause;
        last_time = time.or(last_time);
    }

    text.trim_end_matches(';').to_owned()
}

fn offer_command(hang: &Hang, run_command: &str) -> Row {
    // The node is certainly still up just before the waits were observed.
    let millis = (hang.observed_at.as_nanos() / Span::from_millis(1).as_nanos()).saturating_sub(1);
    let option = format!("--exec {}@{}.{:03}s", hang.node, millis / 1_000, millis % 1_000);
    let (label, options) = match hang.stack_dump {
        Some(StackDump { signal, pid, variable }) => {
            let variable = variable.map_or_default(|variable| format!("--env {variable} "));
            ("stacks", format!("{variable}{option} 'kill -{signal} {pid}'"))
        }
        None => ("look", format!("{option} 'ls -l $RUMORMILL_DATA'")),
    };

    // The command may end with the arguments of the tested program.
    Row::command(label, &run_command.replacen(" run ", &format!(" run {options} "), 1))
}
