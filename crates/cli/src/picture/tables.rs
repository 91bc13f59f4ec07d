//! The tables in the data of a run's page: messages, values, requests and the states of nodes.
//!
//! `crates/cli/src/picture/page-data.md` describes every column, and `script/recording.js` has the same
//! codes.

use std::collections::BTreeSet;

use rumormill_engine::sim::Cause;
use rumormill_engine::workload::membership::Event;
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;
use rumormill_programs::recording::spread::ValueSpread;
use rumormill_programs::recording::{
    Lifecycle, Message, Operation, Outcome, RecordedLine, Recording, UpdateKind, ValueUpdate,
};

use super::RunView;
use super::columns::Columns;
use super::data::TimeUnit;
use super::log_excerpt::LogExcerpt;
use super::node_order::{sorted_by_links, sorted_by_partition};
use super::periods::{Period, absences, stale_counts};
use super::send_times::add_send_times;

/// Maximum total size of the request texts, in bytes. The same limit applies to the response texts.
const MAX_BODY_BYTES: usize = 1 << 19;

/// Returns the tables that the page needs when it opens.
/// `thinned` is the run's recording, reduced to the messages that the page shows.
pub(super) fn event_columns(
    view: &RunView<'_>,
    thinned: &Recording,
    periods: &[Period],
    links: &[(NodeId, NodeId)],
    unit: TimeUnit,
) -> Columns {
    let mut columns = Columns::default();
    add_messages(&mut columns, thinned, unit);
    add_send_times(&mut columns, thinned, unit);
    add_updates(&mut columns, thinned, unit);
    add_node_events(&mut columns, view.run, unit);
    add_operations(&mut columns, view.run, unit);
    add_values(&mut columns, view, unit);
    add_periods(&mut columns, periods, unit);
    add_listings(&mut columns, view, unit);
    add_traffic(&mut columns, view);
    columns.numbers("links.from", links.iter().map(|(node, _)| node.0));
    columns.numbers("links.to", links.iter().map(|(_, other)| other.0));

    for (name, nodes) in [
        ("orders.name", view.members.iter().collect()),
        ("orders.fault", sorted_by_partition(view.run, view.members)),
        ("orders.topology", sorted_by_links(view.members, links)),
    ] {
        columns.numbers(name, nodes.iter().map(|node| node.0));
    }
    columns
}

/// Returns the texts of messages, requests and responses, which the page decodes only when they are needed.
pub(super) fn body_columns(run: &Recording) -> Columns {
    let mut columns = Columns::default();
    columns.lines("bodies.messages", &run.bodies.lines);
    let ops = || run.operations.iter();
    columns.lines("bodies.requests", &join_lines(ops().map(|op| &*op.request), MAX_BODY_BYTES));
    columns.lines("bodies.answers", &join_lines(ops().map(|op| &*op.answer), MAX_BODY_BYTES));
    columns
}

/// Adds the log lines. Those that a program wrote after the last event have the time `end`.
pub(super) fn add_logs(columns: &mut Columns, logs: &LogExcerpt<'_>, end: Time, unit: TimeUnit) {
    let lines = || logs.lines.iter();
    columns.ascending("logs.at", lines().map(|line| unit.time(line.at.min(end))));
    columns.numbers("logs.node", lines().map(|line| line.node.0));
    columns.lines("logs.text", &join_lines(lines().map(|line| &*line.text), usize::MAX));
}

/// Adds the table `activity`, if there is any.
pub(super) fn add_activity(columns: &mut Columns, lines: &[RecordedLine], end: Time, unit: TimeUnit) {
    if !lines.is_empty() {
        columns.ascending("activity.at", lines.iter().map(|line| unit.time(line.at.min(end))));
        columns.numbers("activity.node", lines.iter().map(|line| line.node.0));
        columns.lines("activity.text", &join_lines(lines.iter().map(|line| &*line.text), usize::MAX));
    }
}

/// Adds the table `states`, if the nodes offer theirs.
pub(super) fn add_states(columns: &mut Columns, run: &Recording, unit: TimeUnit) {
    let states = run.states.to_list();
    if !states.is_empty() {
        columns.ascending("states.at", states.iter().map(|state| unit.time(state.at)));
        columns.numbers("states.node", states.iter().map(|state| state.node.0));
        columns.lines("states.json", &join_lines(states.iter().map(|state| &*state.json), usize::MAX));
        columns.lines("states.changes", &join_lines(states.iter().map(|state| &*state.changes), usize::MAX));
    }
}

/// Adds the tables `steps`, `causes` and `stepAnswers`, with the causes of the events around a time.
/// The diagram of a system follows its calls instead.
pub(super) fn add_steps(columns: &mut Columns, run: &Recording, around: Time, unit: TimeUnit) {
    let mut steps = if run.timeline.has_clients() { Vec::new() } else { run.timeline.link_steps(around) };
    // Once a timeline is full, it keeps only requests and faults. Without the messages, their causes would
    // mislead, and the page does better with its own table of messages.
    if !run.timeline.is_complete() && !run.messages.is_empty() {
        let last_message = steps.iter().rposition(|step| step.sender.is_some());
        let last_message = last_message.filter(|row| steps[*row].at >= around);
        steps.truncate(last_message.map_or(0, |row| row + 1));
    }

    if steps.is_empty() {
        return;
    }

    columns.ascending("steps.at", steps.iter().map(|step| unit.time(step.at)));
    columns.numbers("steps.node", steps.iter().map(|step| step.node.0));
    columns.optional("steps.sender", steps.iter().map(|step| step.sender.map(|node| node.0.into())));
    columns.lines("steps.text", &join_lines(steps.iter().map(|step| &*step.text), usize::MAX));

    let links =
        || (0_u64..).zip(&steps).flat_map(|(row, step)| step.causes.iter().map(move |link| (row, link)));

    // In the instant of a guessed timer, a cause can have a later row.
    let links = || links().filter(|(row, (cause, _))| (*cause as u64) < *row);
    columns.ascending("causes.step", links().map(|(row, _)| row));
    columns.numbers("causes.back", links().map(|(row, (cause, _))| row - *cause as u64));
    columns.numbers("causes.length", links().map(|(_, (_, length))| *length));

    let answers =
        || (0_u64..).zip(&steps).flat_map(|(row, step)| step.answers.iter().map(move |number| (row, number)));
    columns.ascending("stepAnswers.step", answers().map(|(row, _)| row));
    columns.numbers("stepAnswers.number", answers().map(|(_, number)| *number as u64));
}

fn add_messages(columns: &mut Columns, run: &Recording, unit: TimeUnit) {
    let messages = || run.messages.iter();
    columns.ascending("messages.at", messages().map(|message| unit.time(message.at)));
    columns.numbers("messages.src", messages().map(|message| message.passage.src.0));
    columns.numbers("messages.dst", messages().map(|message| message.passage.dst.0));
    columns.numbers("messages.kind", messages().map(|message| message.kind));

    let delivery_code = |message: &Message| match message.dropped {
        None => 0_u8,
        Some(Cause::Cut(_)) => 2,
        Some(Cause::Down) => 3,
        Some(Cause::CrashedWhilePaused) => 4,
        Some(Cause::Absent) => 5,
        Some(Cause::Unread) => 6,
        Some(Cause::UnderWay) => 7,
        Some(Cause::QueueFull) => 8,
        Some(Cause::TooLong) => 9,
        // Any other cause counts as a loss.
        Some(_) => 1,
    };

    columns.numbers("messages.delivery", messages().map(delivery_code));
    // The page lists only faults that began, so convert the index in the schedule to an index in that list.
    let cutting_fault = |message: &Message| match message.dropped {
        Some(Cause::Cut(fault)) => Some(run.faults.range(..fault).count() as u64),
        Some(_) | None => None,
    };
    columns.optional("messages.cutBy", messages().map(cutting_fault));
}

/// Adds the arrivals of values at nodes, and the values in dropped messages.
fn add_updates(columns: &mut Columns, run: &Recording, unit: TimeUnit) {
    let updates = || run.news.iter();
    let kind_code = |update: &ValueUpdate| match update.how {
        UpdateKind::New => 0_u8,
        UpdateKind::Repair => 1,
        UpdateKind::Known => 2,
        // If a node ignored a value that a client sent to it, the page treats the value as already known to
        // the node.
        UpdateKind::Ignored if update.message.is_none() => 2,
        // The page can tell an ignored value from a removed one, because only the ignored value came with a
        // message.
        UpdateKind::Ignored | UpdateKind::Gone => 3,
    };

    columns.numbers("updates.kind", updates().map(kind_code));
    // Most updates are about recent values, so store the highest value index so far and the distance from it,
    // which is small.
    let running_max = |max: &mut u32, update: &ValueUpdate| {
        *max = update.value.max(*max);
        Some(*max)
    };
    let newest = || updates().scan(0, running_max);
    columns.ascending("updates.newest", newest().map(u64::from));
    columns.numbers("updates.age", newest().zip(updates()).map(|(newest, update)| newest - update.value));
    columns.optional_ascending("updates.message", updates().map(|update| update.message.map(u64::from)));

    let local = || updates().filter(|update| update.message.is_none());
    columns.ascending("localUpdates.at", local().map(|update| unit.time(update.at)));
    columns.numbers("localUpdates.node", local().map(|update| update.node.0));
    columns.ascending("missed.message", run.missed.iter().map(|(message, _)| u64::from(*message)));
    columns.numbers("missed.value", run.missed.iter().map(|(_, value)| *value));
}

fn add_node_events(columns: &mut Columns, run: &Recording, unit: TimeUnit) {
    let kind_code = |event| match event {
        Lifecycle::Starts => 0_u8,
        Lifecycle::Crashes => 1,
        Lifecycle::IsWiped => 2,
        Lifecycle::Pauses => 3,
        Lifecycle::Resumes => 4,
        Lifecycle::MissesAnswer => 5,
        Lifecycle::WaitsForSync => 6,
        Lifecycle::HasSynced => 7,
        Lifecycle::LosesWrites => 8,
    };

    columns.ascending("lifecycle.at", run.lives.iter().map(|(time, ..)| unit.time(*time)));
    columns.numbers("lifecycle.node", run.lives.iter().map(|(_, node, _)| node.0));
    columns.numbers("lifecycle.kind", run.lives.iter().map(|(.., event)| kind_code(*event)));
    if !run.lost_files.is_empty() {
        let lost = (0..run.lives.len()).map(|index| run.lost_files.get(&index).map_or("", String::as_str));
        columns.lines("lifecycle.lost", &join_lines(lost, usize::MAX));
    }

    columns.ascending("events.at", run.events.iter().map(|(time, ..)| unit.time(*time)));
    columns.numbers("events.node", run.events.iter().map(|(_, node, _)| node.0));
    columns.numbers("events.text", run.events.iter().map(|(.., text)| *text));
}

fn add_operations(columns: &mut Columns, run: &Recording, unit: TimeUnit) {
    let ops = || run.operations.iter();
    let outcome_code = |outcome| match outcome {
        Outcome::Open => 0_u8,
        Outcome::Ok => 1,
        Outcome::Fail => 2,
        Outcome::Info => 3,
    };

    columns.ascending("operations.at", ops().map(|op| unit.time(op.asked)));
    columns.numbers("operations.took", ops().map(|op| unit.between(op.asked, op.ended.unwrap_or(op.asked))));
    columns.numbers("operations.client", ops().map(|op| op.client.0));
    columns.numbers("operations.node", ops().map(|op| op.node.0));

    let other_responder = |op: &Operation| op.responder.filter(|node| *node != op.node);
    columns.optional("operations.responder", ops().map(|op| other_responder(op).map(|node| node.0.into())));
    columns.numbers("operations.number", ops().map(|op| op.index as u64));
    columns.numbers("operations.function", ops().map(|op| op.function));
    columns.numbers("operations.outcome", ops().map(|op| outcome_code(op.outcome)));
    columns.optional("operations.value", ops().map(|op| op.value.map(u64::from)));
    columns.numbers("operations.lacks", ops().map(|op| op.lacks));
}

fn add_values(columns: &mut Columns, view: &RunView<'_>, unit: TimeUnit) {
    let values = || view.spread.values.iter();
    let time = |time: Option<Time>| time.map(|time| unit.time(time));

    // The loss of a value is forgiven at the moment when the last node that had the value loses its disk.
    let forgiven_at = |value: &ValueSpread| {
        value.holders.iter().find(|(_, count)| value.is_forgiven && *count == 0).map(|(time, _)| *time)
    };

    columns.lines("values.label", &join_lines(view.run.values.iter().map(String::as_str), usize::MAX));
    columns.optional("values.askedAt", values().map(|value| time(value.asked)));
    columns.optional("values.ackedAt", values().map(|value| time(value.acknowledged)));
    columns.optional("values.toAll", values().map(|value| value.to_all.map(|span| unit.span(span))));
    columns.optional("values.forgivenAt", values().map(|value| time(forgiven_at(value))));
}

fn add_periods(columns: &mut Columns, periods: &[Period], unit: TimeUnit) {
    columns.ascending("periods.at", periods.iter().map(|period| unit.time(period.from)));
    columns.numbers("periods.length", periods.iter().map(|period| unit.between(period.from, period.until)));
    columns.numbers("periods.node", periods.iter().map(|period| period.node.0));
    columns.numbers("periods.kind", periods.iter().map(|period| period.kind as u8));
    columns.numbers("periods.count", periods.iter().map(|period| period.count));
    let stale = stale_counts(periods);
    columns.ascending("stale.at", stale.iter().map(|(time, _)| unit.time(*time)));
    columns.numbers("stale.count", stale.iter().map(|(_, count)| *count as u64));
}

/// Adds the changes of member lists that concern a node which is ever absent.
fn add_listings(columns: &mut Columns, view: &RunView<'_>, unit: TimeUnit) {
    let absent: BTreeSet<NodeId> = absences(view).iter().map(|absence| absence.node).collect();
    let to_listing = |event: &Event| match *event {
        Event::Began { everybody } => Some((None, everybody)),
        Event::Joined { peer } => absent.contains(&peer).then_some((Some(peer), true)),
        Event::Removed { peer } => absent.contains(&peer).then_some((Some(peer), false)),
        Event::Suspected { .. } | Event::Refuted { .. } | Event::Renewed => None,
    };

    let changes = || view.run.beliefs.iter().filter(|(.., event)| to_listing(event).is_some());
    let listings = || changes().filter_map(|(.., event)| to_listing(event));
    columns.ascending("listings.at", changes().map(|(time, ..)| unit.time(*time)));
    columns.numbers("listings.node", changes().map(|(_, node, _)| node.0));
    columns.optional("listings.peer", listings().map(|(peer, _)| peer.map(|peer| peer.0.into())));
    columns.numbers("listings.isListed", listings().map(|(_, is_listed)| is_listed));
}

/// Adds the message counts of each node. The counts include messages that the page leaves out.
fn add_traffic(columns: &mut Columns, view: &RunView<'_>) {
    let [mut sent, mut received, mut dropped] =
        [(); 3].map(|()| vec![0_u64; view.members.id_count() as usize]);
    for message in &view.run.messages {
        sent[message.passage.src.index()] += 1;
        let at_receiver = if message.dropped.is_some() { &mut dropped } else { &mut received };
        at_receiver[message.passage.dst.index()] += 1;
    }

    columns.numbers("traffic.sent", sent.into_iter());
    columns.numbers("traffic.received", received.into_iter());
    columns.numbers("traffic.dropped", dropped.into_iter());
}

/// Returns the texts, one on each line. Stops after the first line that ends beyond `max_bytes`.
fn join_lines<'a>(texts: impl Iterator<Item = &'a str>, max_bytes: usize) -> String {
    let mut lines = String::new();
    for text in texts {
        if lines.len() > max_bytes {
            break;
        }
        lines.extend(text.chars().map(|c| if c == '\n' { ' ' } else { c }));
        lines.push('\n');
    }
    lines
}
