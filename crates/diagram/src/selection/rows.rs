//! Puts the chosen events into rows and words, in the order of the run.
//! A row says only what holds for all its events.

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::{ClientId, NodeId, NodeSet};
use rumormill_engine::base::rounded::{TimeFormat, format_span};
use rumormill_engine::base::text::{format_count, format_thousands, printable, truncate_chars};
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::sim::fault::{Activity, FaultKind};
use rumormill_engine::sim::{Cause, Envelope};
use rumormill_engine::watch::descriptions::describe_drop;
use rumormill_engine::watch::descriptions::summarize_losses;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::problem_title;
use rumormill_engine::workload::request_texts::{DescribeRequest, find_wording};

use super::choice::call_rows::{CHECK_LANE, CLIENT_LANE, CallPlaces, CallRows, name_lane};
use super::choice::candidates::{Candidate, Subject};
use super::choice::grouping::{Item, envelope_at, fate_at, group, list_receivers, message};
use super::events::Events;
use super::events::connections::Connections;
use super::events::contrast::Novelty;
use super::events::indices::{Position, RequestId};
use super::events::repeats::Series;
use super::events::requests::{Request, Role};
use super::timeline::tally::{RowKind, Tally};
use super::timeline::{Event, Fate, Life, Note, Outcome};
use super::wording::fault_words::{describe_beginning, describe_deviation, describe_end};
use super::wording::folding::fold_labels;
use super::wording::labels::{Label, Labeller, is_http_flow, is_http_request};
use super::wording::log_lines::is_of_client;
use super::{Arrow, LaneState, Mark, Row, Selection, Shape};

pub(crate) mod graph;
mod news;

use news::label_news;

/// Minimum time between two rows that is worth a row of its own.
/// It must also be a third of the whole diagram's time.
const MIN_GAP: Span = Span::from_secs(2);
/// The row of an outcome repeats a request up to this length, in characters, and otherwise only its type.
const MAX_REPEATED_CHARS: usize = 32;
/// Maximum length of a request that is not cited, in characters.
const MAX_REQUEST_CHARS: usize = 200;

/// The events that one row stands for: equally many of each of its series.
struct Fold {
    /// The number of events of each series.
    count: usize,
    /// The positions of all events, in order.
    positions: Vec<Position>,
}

impl Fold {
    /// Takes the first events of each series, as many as the shortest series has.
    fn new(events: &Events<'_>, series: &[Series]) -> Fold {
        let count = series.iter().map(|series| series.count).min().unwrap_or(1);
        let mut positions: Vec<Position> =
            series.iter().flat_map(|series| events.repeats.list_members(series).take(count)).collect();
        positions.sort_unstable();
        Fold { count, positions }
    }

    fn to_label(&self, events: &Events<'_>) -> Label {
        let labels: Vec<&Label> =
            self.positions.iter().map(|position| &events.texts.at(*position).label).collect();
        fold_labels(&labels)
    }
}

/// The chosen candidates, grouped into rows that have no words yet.
pub struct Layout<'a> {
    events: &'a Events<'a>,
    chosen: &'a [&'a Candidate],
    groups: Vec<Vec<Item<'a>>>,
}

impl<'a> Layout<'a> {
    pub fn new(events: &'a Events<'a>, calls: &CallPlaces, chosen: &'a [&'a Candidate]) -> Layout<'a> {
        Layout { events, chosen, groups: group(events, calls, chosen) }
    }

    /// Returns the position of the first event of each row.
    pub fn list_positions(&self) -> Vec<Position> {
        self.groups.iter().map(|items| items[0].position).collect()
    }

    /// Returns the format for the times of these rows, and of calls at these times.
    pub fn choose_format(&self, call_times: &[Time]) -> TimeFormat {
        // The order of the rows tells apart what happens within a millisecond.
        TimeFormat::telling_apart(self.list_times(call_times).into_iter().map(round_to_millis))
    }

    fn list_times(&self, call_times: &[Time]) -> Vec<Time> {
        let mut times = call_times.to_vec();
        times.extend(self.groups.iter().map(|items| self.events.entries[items[0].position].at));
        times.sort_unstable();
        times
    }

    /// Returns these rows and those of the calls. If there are fewer than `max_rows`, long gaps of time get a
    /// row, too.
    pub fn to_selection(&self, calls: &CallRows, max_rows: usize) -> Selection {
        let call_times: Vec<_> = calls.rows.iter().map(|(_, row)| row.at).collect();
        let times = self.list_times(&call_times);
        let mut writer = RowWriter::new(self.events, calls, self.chosen, self.choose_format(&call_times));

        let placed = writer.merge(&self.groups);
        let whole = times.last().map_or(Span::ZERO, |last| last.since(times[0]));
        let mut rows = writer.insert_gaps(placed, whole, max_rows.saturating_sub(times.len()));
        if !rows.is_empty()
            && let Some(problem) = writer.problem()
        {
            rows.push(problem);
        }
        writer.write_times(&mut rows);

        Selection {
            omitted: writer.describe_omitted(),
            names: writer.lanes.iter().copied().map(name_lane).collect(),
            has_clients: calls.has_clients,
            fatal_line: self.events.fatal_line.map(|line| self.events.entries[line].body.to_string()),
            lanes: writer.lanes,
            rows,
        }
    }
}

fn round_to_millis(time: Time) -> Time {
    const NANOS_PER_MILLI: u64 = 1_000_000;
    let millis = time.as_nanos().saturating_add(NANOS_PER_MILLI / 2) / NANOS_PER_MILLI;
    Time::from_nanos(millis * NANOS_PER_MILLI)
}

/// A row with the positions of its first and its last event, and the time of the last one.
struct PlacedRow {
    row: Row,
    first: Position,
    last: Position,
    until: Time,
}

struct RowWriter<'a> {
    events: &'a Events<'a>,
    calls: &'a CallRows,
    lanes: Vec<NodeId>,
    /// The nodes whose copies of messages are drawn.
    receivers: IndexSet<NodeId>,
    format: TimeFormat,
    /// The positions of the chosen candidates.
    positions: IndexSet<Position>,
    /// Whether rows name the client of a request.
    names_clients: bool,
    /// The connections that rows must tell apart.
    connections: Connections,
    /// How the cited requests are put into words.
    wording: Option<DescribeRequest>,
    shown: Tally,
}

/// Returns the lanes of a diagram from left to right: those of the `receivers`, of the offending node, and of
/// the calls. `clients` are those whose requests it shows.
fn choose_lanes(
    events: &Events<'_>,
    calls: &CallRows,
    receivers: &IndexSet<NodeId>,
    clients: &IndexSet<ClientId>,
) -> Vec<NodeId> {
    let mut lanes = receivers.clone();
    // A very small cluster is shown whole.
    if events.cluster.len() <= 3 {
        lanes.extend(&events.cluster);
    }
    // The row of the problem may mark the offending node.
    if events.focus.problem.is_some()
        && let Some(&offender) = events.focus.nodes.first()
    {
        lanes.insert(offender);
    }
    lanes.extend(calls.lanes.keys());
    if calls.has_clients && !clients.is_empty() {
        lanes.insert(CLIENT_LANE);
    }

    let mut lanes: Vec<_> = lanes.into_iter().collect();
    lanes.sort_by_cached_key(|lane| calls.rank_lane(*lane));
    lanes
}

impl<'a> RowWriter<'a> {
    /// Creates a writer for the chosen candidates and the calls.
    fn new(
        events: &'a Events<'a>,
        calls: &'a CallRows,
        chosen: &[&Candidate],
        format: TimeFormat,
    ) -> RowWriter<'a> {
        let receivers = list_receivers(events, chosen);
        let mut clients = IndexSet::default();
        for candidate in chosen {
            if let Subject::Request(index) = candidate.subject {
                clients.insert(events.requests[index].client);
            }
        }

        let lanes = choose_lanes(events, calls, &receivers, &clients);

        let series = chosen.iter().flat_map(|candidate| candidate.series());
        let members = series.flat_map(|series| events.repeats.list_members(series));
        let mut shown = Tally::default();
        let routine_count = events.requests.iter().filter(|request| events.is_routine(request)).count();
        shown[RowKind::Request] = calls.request_count + routine_count;
        shown[RowKind::Message] = calls.message_count;

        RowWriter {
            connections: events.connections.select_ambiguous(members),
            events,
            calls,
            lanes,
            receivers,
            format,
            positions: chosen.iter().map(|candidate| candidate.position).collect(),
            names_clients: clients.len() > 1 && events.followed.values.is_empty(),
            wording: find_wording(&events.focus.cited),
            shown,
        }
    }

    /// Returns the rows of the groups and of the calls, in the order of the run.
    fn merge(&mut self, groups: &[Vec<Item<'_>>]) -> Vec<PlacedRow> {
        let mut rows = Vec::new();
        let mut calls = self.calls.rows.iter().peekable();
        for items in groups {
            while let Some((place, row)) = calls.next_if(|(place, _)| *place <= items[0].position) {
                rows.push(self.place_call(*place, row));
            }
            rows.push(self.place_group(items));
        }

        for (place, row) in calls {
            rows.push(self.place_call(*place, row));
        }
        rows
    }

    /// Returns the row of a call. `place` is the position of the first entry after it.
    fn place_call(&self, place: Position, row: &Row) -> PlacedRow {
        let last = place.previous();
        let row = Row { states: self.states_at(last), ..row.clone() };
        PlacedRow { until: row.at, row, first: place, last }
    }

    /// Returns the row of a group of items, with the changes of state that its inputs have caused.
    fn place_group(&mut self, items: &[Item<'_>]) -> PlacedRow {
        let first = items[0].position;
        // Later copies of a message may arrive after the next row.
        let last = if items[0].is_message() { first } else { items[items.len() - 1].position };
        let row = Row { change: self.describe_changes(items), ..self.row(items) };
        PlacedRow { row, first, last, until: self.events.entries[last].at }
    }

    /// Returns the placed rows, with a row for each long gap of time between them, up to `spare_rows` of
    /// those.
    /// `whole` is the time from the first row to the last. A long gap takes at least a third of it.
    fn insert_gaps(&self, placed: Vec<PlacedRow>, whole: Span, mut spare_rows: usize) -> Vec<Row> {
        let min_gap = MIN_GAP.max(Span::from_nanos(whole.as_nanos() / 3));
        let mut rows = Vec::new();
        let mut previous: Option<(Position, Time)> = None;
        for PlacedRow { row, first, last, until } in placed {
            if let Some((position, at)) = previous {
                let gap = row.at.since(at);
                if spare_rows > 0 && gap >= min_gap {
                    rows.push(Row { at, ..self.gap(position, first, gap) });
                    spare_rows -= 1;
                }
            }

            rows.push(row);
            previous = Some((last, until));
        }
        rows
    }

    /// Gives each row its time as text, unless it is a gap or the row above shows the same.
    fn write_times(&self, rows: &mut [Row]) {
        let mut latest = String::new();
        for row in rows.iter_mut().filter(|row| row.shape != Shape::Gap) {
            let time = self.format.format(row.at);
            if time != latest {
                row.time.clone_from(&time);
                latest = time;
            }
        }
    }

    fn states_at(&self, position: Position) -> Vec<LaneState> {
        self.lanes.iter().map(|node| self.events.lives.state_at(*node, position)).collect()
    }

    fn time(&self, position: Position) -> String {
        self.format.format(self.events.entries[position].at)
    }

    fn new_row(&self, position: Position, shape: Shape, label: Label, remarks: &[String]) -> Row {
        Row {
            at: self.events.entries[position].at,
            time: String::new(),
            shape,
            label,
            remark: remarks.join(", "),
            change: String::new(),
            operation: None,
            is_offending: false,
            is_fatal_line: false,
            states: self.states_at(position),
        }
    }

    /// Returns the row for a gap of time between the events at the positions `after` and `before`.
    /// The row says "without a message" only if the run has messages, all were kept, and none is in the gap.
    fn gap(&self, after: Position, before: Position, gap: Span) -> Row {
        // Rows are not strictly in the order of positions, so `after` may be the greater one.
        let between = &self.events.entries[after.min(before).0..before.0];
        // Messages at the instant at which the gap begins do not count.
        let has_message = between.iter().any(|entry| entry.event.is_message() && entry.at > between[0].at);
        let is_silent = self.events.total[RowKind::Message] > 0 && self.events.is_whole && !has_message;
        let text = format!("{} {}", format_span(gap), if is_silent { "without a message" } else { "later" });
        self.new_row(after, Shape::Gap, Label::plain(text), &[])
    }

    /// Returns the row that states the problem, such as a panic or a failed check, and ends the diagram.
    /// Returns `None` if the focus has no such problem, as when the row of a wrong outcome shows it.
    fn problem(&self) -> Option<Row> {
        let Events { focus, entries, .. } = self.events;
        let kind = focus.problem.as_ref()?;
        let at = focus.until?;
        let last = Position(entries.len().checked_sub(1)?);
        let (mark, text) = match (ProblemKind::from_kind(kind), &focus.nodes[..]) {
            (Some(ProblemKind::Panic), [node]) => (Mark::Becomes(LaneState::Down), format!("{node} panics")),
            _ => (Mark::Note, printable(problem_title(kind))),
        };

        let lanes = match focus.nodes.first() {
            _ if focus.is_check && self.lanes.contains(&CHECK_LANE) => vec![CHECK_LANE],
            // With an offending request, the first node is that of the request, not where a check has run.
            Some(&node) if focus.offending.is_none() => vec![node],
            Some(_) | None => Vec::new(),
        };

        let shape = Shape::Marks(mark, lanes);
        Some(Row { at, is_offending: true, ..self.new_row(last, shape, Label::plain(text), &[]) })
    }

    /// Says what the inputs of a row have changed in the states of their nodes, or returns "".
    /// If the row has inputs of several nodes, each text names its nodes, as in "n1: term 5 → 7".
    fn describe_changes(&self, items: &[Item<'_>]) -> String {
        let events = self.events;
        let mut nodes_by_text: IndexMap<String, Vec<NodeId>> = IndexMap::default();
        let mut receivers = IndexSet::default();
        for item in items {
            // The changes of a request are stored with its arrival at the node.
            let input = match item.candidate.subject {
                Subject::Request(index) if events.requests[index].invoke == item.position => {
                    events.requests[index].arrival
                }
                Subject::Burst(_) => None,
                _ => Some(item.position),
            };

            let Some(input) = input else { continue };
            let entry = &events.entries[input];
            receivers.extend(entry.event.receiver());
            if !entry.changes.is_empty() {
                let text = events.describe_changes(input);
                nodes_by_text.entry(text).or_default().extend(entry.event.receiver());
            }
        }

        let mut parts = Vec::new();
        for (text, mut nodes) in nodes_by_text {
            if receivers.len() <= 1 {
                parts.push(text);
            } else {
                nodes.sort_unstable();
                parts.push(format!("{}: {text}", NodeSet::from_nodes(nodes)));
            }
        }
        parts.join("; ")
    }

    /// Returns the row for a group of items, and counts its events as shown. The first item decides its form.
    fn row(&mut self, items: &[Item<'_>]) -> Row {
        let events = self.events;
        let Item { position, candidate, .. } = items[0];
        match candidate.subject {
            Subject::Request(index) => self.request(&events.requests[index], items),
            Subject::Load(ref load) => self.load(load),
            Subject::FaultBegins(index) => self.fault(index, items),
            Subject::FaultEnds(index) => {
                let text = describe_end(events.faults[&index].fault);
                self.new_row(position, Shape::Fault, Label::plain(text), &[])
            }
            Subject::Deviation => {
                self.shown[RowKind::Fault] += 1;
                let text = match &events.entries[position].event {
                    Event::Deviates(deviation) => describe_deviation(deviation),
                    _ => None,
                };
                self.new_row(position, Shape::Fault, Label::plain(text.unwrap_or_default()), &[])
            }
            Subject::Life(node, life) => self.life(node, life, items),
            Subject::Note(_, note, _) => self.note(note, items),
            Subject::Messages(_) => self.messages(items),
            Subject::Burst(ref burst) => self.burst(burst),
        }
    }

    /// Returns the row of a request, of its outcome, or of both.
    fn request(&mut self, request: &Request, items: &[Item<'_>]) -> Row {
        let Events { entries, focus, usual_latency, .. } = self.events;
        let position = items[0].position;
        let has_request = position == request.invoke;
        // The position of the outcome, if this row shows it.
        let end = request
            .end
            .filter(|end| self.events.must_show(request) || items.iter().any(|item| item.position == *end));
        let cited = request.cited.map(|index| &focus.cited[index]);

        let mut text = self.describe_request(request);
        if !has_request && text.chars().count() > MAX_REPEATED_CHARS {
            text.clone_from(&self.events.texts.at(request.invoke).label.head);
        }
        text.insert_str(0, &self.request_prefix(request));

        let mut remarks = Vec::new();
        if let Some(end) = end {
            let outcome = self.describe_outcome(request, end, cited.map(|cited| &*cited.outcome_text));
            text += &format!(" → {outcome}");
            if has_request && entries[end].at.since(entries[position].at) > *usual_latency {
                remarks.push(format!("at {}", self.time(end)));
            }
        } else if request.end.is_none() {
            // The evidence may know an outcome that comes after the violation.
            if let Some(cited) = cited
                && let Some(completed) = cited.completed
            {
                text += &format!(" → {}", cited.outcome_text);
                let at = self.format.format(completed);
                if at != self.time(position) {
                    remarks.push(format!("at {at}"));
                }
            } else {
                remarks.push("no answer yet".to_owned());
            }
        }

        if has_request {
            self.shown[RowKind::Request] += 1;
        }

        // If the outcome has a row of its own, only that row is marked as offending.
        let is_last_row = end == request.end;
        Row {
            operation: Some(request.operation),
            is_offending: request.role == Role::Offending && is_last_row,
            ..self.new_row(position, self.shape_request(request, position), Label::plain(text), &remarks)
        }
    }

    /// Returns the row that sums up similar requests.
    fn load(&mut self, load: &[RequestId]) -> Row {
        let events = self.events;
        let first = &events.requests[load[0]];
        let fold = Fold {
            count: load.len(),
            positions: load.iter().map(|index| events.requests[*index].invoke).collect(),
        };
        self.shown[RowKind::Request] += load.len();

        let outcome = match events.outcome_of(first) {
            Some(Outcome::Ok) => "ok".to_owned(),
            Some(Outcome::Error(code)) => format!("error {code}"),
            Some(Outcome::TimedOut | Outcome::Dropped) => "no answer".to_owned(),
            None => "no answer yet".to_owned(),
        };
        let label = Label::plain(format!("{} → {outcome}", fold.to_label(events)));
        let shape = Shape::Marks(Mark::Request, vec![first.node]);
        self.new_row(first.invoke, shape, label, self.describe_repeats(&fold).as_slice())
    }

    /// Describes a request in the words of the evidence if possible, and otherwise by its label.
    fn describe_request(&self, request: &Request) -> String {
        let Events { entries, texts, focus, .. } = self.events;
        let body = &entries[request.invoke].body;
        let label = &texts.at(request.invoke).label;

        // The outcome of a flow is that of its last request, which the evidence may have cut off.
        if is_http_flow(body) {
            return label.to_string();
        }
        if let Some(cited) = request.cited {
            return focus.cited[cited].request_text.clone();
        }
        match self.wording.and_then(|describe| describe(body)) {
            Some(text) => printable(&truncate_chars(&text, MAX_REQUEST_CHARS)),
            None => label.to_string(),
        }
    }

    /// Returns what precedes a request: its transaction as in "T1: ", its client, or nothing.
    fn request_prefix(&self, request: &Request) -> String {
        let transactions = &self.events.focus.transactions;
        match transactions.iter().position(|operation| *operation == request.operation) {
            Some(index) => format!("T{}: ", index + 1),
            None if let Some(name) = self.events.focus.senders.get(&request.operation) => format!("{name}: "),
            None if !self.names_clients => String::new(),
            None if self.events.focus.has_client_nodes => format!("{}: ", request.node),
            None => format!("{}: ", request.client),
        }
    }

    /// Returns how the beginning or the outcome of a request, at `position`, is drawn.
    /// Without client programs, it is a mark at the node. With them, it is an arrow from or to the client's
    /// lane, unless rows of calls show the packets or the outcome is no success: then it is a mark in that
    /// lane.
    fn shape_request(&self, request: &Request, position: Position) -> Shape {
        let Events { entries, requests, .. } = self.events;
        let event = &entries[position].event;
        let node = event.actor().unwrap_or(request.node);
        if !self.calls.has_clients {
            return Shape::Marks(Mark::Request, vec![node]);
        }

        let has_calls = self.calls.requests.iter().any(|index| requests[*index].invoke == request.invoke);
        match event {
            Event::Invoke { .. } if !has_calls => single_arrow(CLIENT_LANE, node),
            Event::Ends { outcome: Outcome::Ok, .. } if !has_calls => single_arrow(node, CLIENT_LANE),
            _ => Shape::Marks(Mark::Request, vec![CLIENT_LANE]),
        }
    }

    /// Describes the outcome of a request, which is at the position `end`.
    /// `cited` is the text that the evidence has for the outcome, if it cites the request.
    fn describe_outcome(&self, request: &Request, end: Position, cited: Option<&str>) -> String {
        let Events { entries, texts, .. } = self.events;
        let Event::Ends { outcome, .. } = entries[end].event else {
            unreachable!("a request ends with an outcome")
        };

        let body = &*entries[end].body;
        match (outcome, cited) {
            (Outcome::TimedOut, _) => "no answer".to_owned(),
            (Outcome::Dropped, _) => format!("not received by {}", request.node),
            // The built-in HTTP client has no codes of its own.
            (Outcome::Error(_), _) if is_http_request(&entries[request.invoke].body) => {
                texts.at(end).label.to_string()
            }
            // A program's own words for an error may name the cause.
            (Outcome::Error(code), _) if !body.is_empty() => format!("error {code}, {}", texts.at(end).label),
            (Outcome::Error(code), None) => format!("error {code}"),
            (Outcome::Ok | Outcome::Error(_), Some(cited)) => cited.to_owned(),
            (Outcome::Ok, None) => self.describe_response(request, end),
        }
    }

    /// Describes the successful response at `end` to a request that is not cited.
    /// If values are followed, a read is described only by whether it has them, as in "lacks 7".
    fn describe_response(&self, request: &Request, end: Position) -> String {
        let Events { entries, texts, followed, focus, .. } = self.events;
        let body = &entries[end].body;
        if body.is_empty() {
            return "ok".to_owned();
        }

        if !request.is_write() && !focus.values.is_empty() {
            let lacked = self.events.lacked_values(end);
            return if lacked.is_empty() {
                format!("has {}", followed.values.join(", "))
            } else {
                format!("lacks {}", lacked.join(", "))
            };
        }

        // A type such as "read_ok" only repeats that of the request.
        let (label, _) = Labeller::default().label(body);
        if label.head != format!("{}_ok", texts.at(request.invoke).label.head) {
            label.to_string()
        } else if label.fields.is_empty() {
            "ok".to_owned()
        } else {
            label.fields.join(", ")
        }
    }

    /// Returns the row for the beginning of the fault with this index in the schedule.
    fn fault(&mut self, index: usize, items: &[Item<'_>]) -> Row {
        let period = self.events.faults[&index];
        let mut text = describe_beginning(period.fault, &self.events.cluster).unwrap_or_default();
        // The row says when the fault ends, unless the end has a row of its own. A second item is the end.
        if let Some(end) = period.end.filter(|end| items.len() > 1 || !self.positions.contains(end)) {
            text += &format!(" until {}", self.time(end));
        }

        let mut remarks = Vec::new();
        if period.dropped > 1 && self.events.is_whole {
            remarks.push(format!("{} messages dropped", format_thousands(period.dropped as u64)));
        }

        self.shown[RowKind::Fault] += 1;
        self.new_row(period.begin, Shape::Fault, Label::plain(text), &remarks)
    }

    /// Returns the row of a start, a crash, a loss or a pause. `node` and `life` are those of the first item.
    /// The items are either the same event at several nodes, or the stages of one outage of one node, as in
    /// "n1 crashes, loses its disk, and restarts at 3 s".
    fn life(&mut self, node: NodeId, life: Life, items: &[Item<'_>]) -> Row {
        let position = items[0].position;
        let nodes: IndexSet<NodeId> = items.iter().flat_map(|item| &item.candidate.nodes).copied().collect();
        let nodes: Vec<NodeId> = nodes.into_iter().collect();

        let predicate = if life == Life::LosesWrites && nodes.len() == 1 {
            self.describe_loss(node, position)
        } else if life == Life::Crashes && nodes.iter().all(|node| self.is_killed(*node, position)) {
            if nodes.len() == 1 { "is killed" } else { "are killed" }.to_owned()
        } else {
            life_verb(life, nodes.len()).to_owned()
        };
        let names: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
        let mut text = format!("{} {predicate}", names.join(", "));

        if life == Life::Crashes
            && let Some(activity) = self.interrupted_activity(node, position)
        {
            text += &format!(" during a {}", activity.name());
        }
        let prevented_call = &self.events.entries[position].body;
        if life == Life::Crashes && !prevented_call.is_empty() {
            text += &format!(" before it {}", printable(prevented_call));
        }
        if nodes.len() == 1 {
            for item in &items[1..] {
                match item.candidate.subject {
                    Subject::Life(_, Life::LosesDisk) => text += ", loses its disk",
                    Subject::Life(_, Life::LosesWrites) => {
                        text += &format!(", {}", self.describe_loss(node, item.position))
                    }
                    _ => {}
                }
            }
        }

        let state = self.events.lives.state_at(node, position);
        if state != LaneState::Up
            && life != Life::LosesWrites
            && let Some(recovery) = self.describe_recovery(&nodes, items)
        {
            text += &format!(", and {recovery}");
        }

        if is_fault(life) {
            self.shown[RowKind::Fault] += nodes.len();
        }
        let remarks = self.events.remarks.describe(std::iter::once(&self.events.entries[position]));
        self.new_row(position, Shape::Marks(Mark::Becomes(state), nodes), Label::plain(text), &remarks)
    }

    /// Says which writes a node loses at this position.
    fn describe_loss(&self, node: NodeId, position: Position) -> String {
        let losses = self.events.lives.list_losses(position);
        // The row of the restart may show what a durable state has lost, but not what happened to a file.
        let is_shown_at_restart =
            !self.events.entries[position].lists_lost_files && self.has_change_at_restart(node, position);
        if losses.is_empty() || is_shown_at_restart {
            return life_verb(Life::LosesWrites, 1).to_owned();
        }

        let verb =
            if self.was_down_before(node, position) { "then loses power, and with it" } else { "loses" };
        format!("{verb} {}", printable(&summarize_losses(losses.into_iter())))
    }

    /// Returns whether a node was down already when it lost writes at this position: it had stopped at an
    /// earlier time, or by a kill, which loses no writes by itself.
    fn was_down_before(&self, node: NodeId, position: Position) -> bool {
        let Events { entries, lives, .. } = self.events;
        let mut outage = lives.list_outage_before(node, position);
        let crash = outage.find(|earlier| matches!(entries[*earlier].event, Event::Life(_, Life::Crashes)));
        crash.is_some_and(|crash| entries[crash].at < entries[position].at || self.is_killed(node, crash))
    }

    /// Says when the nodes of a row run again, as in "restarts at 3 s".
    /// Returns `None` if a later row shows that, or if the nodes do not all recover at the same time.
    fn describe_recovery(&self, nodes: &[NodeId], items: &[Item<'_>]) -> Option<String> {
        let position = items[0].position;
        let end = self.events.lives.recovery_after(nodes[0], position)?;
        let is_shown_below = self.positions.contains(&end) && items.iter().all(|item| item.position != end);
        if is_shown_below {
            return None;
        }

        let time = self.time(end);
        for &node in nodes {
            if self.time(self.events.lives.recovery_after(node, position)?) != time {
                return None;
            }
        }

        let Event::Life(_, recovery) = self.events.entries[end].event else { return None };
        Some(format!("{} at {time}", life_verb(recovery, nodes.len())))
    }

    /// Returns whether the node's next restart after this position is chosen, and shows a change of state.
    fn has_change_at_restart(&self, node: NodeId, position: Position) -> bool {
        let restart = self.events.lives.recovery_after(node, position);
        restart.is_some_and(|at| self.positions.contains(&at) && !self.events.entries[at].changes.is_empty())
    }

    /// Returns whether a `kill` or a change of address takes the node down at this position.
    /// Unlike a crash, a kill keeps unsynced writes.
    fn is_killed(&self, node: NodeId, position: Position) -> bool {
        let Events { entries, faults, .. } = self.events;
        faults.values().any(|period| {
            entries[period.begin].at == entries[position].at
                && matches!(period.fault.fault, FaultKind::Kill(_) | FaultKind::NewAddress(_))
                && period.fault.hosts().is_some_and(|nodes| nodes.contains(node))
        })
    }

    /// Returns the activity that an aimed fault has waited for, if it takes the node down at this position.
    /// Such a fault ends when it strikes, so it is recognized by the time of its end.
    fn interrupted_activity(&self, node: NodeId, position: Position) -> Option<Activity> {
        let Events { entries, faults, .. } = self.events;
        for period in faults.values() {
            if let FaultKind::Aimed(aimed) = &period.fault.fault
                && aimed.nodes.contains(node)
                && period.end.is_some_and(|end| entries[end].at == entries[position].at)
            {
                return Some(aimed.during);
            }
        }
        None
    }

    /// Returns the row for equal notes of one or more nodes, or for a question to a service and its answer.
    /// `note` is that of the first item. The row also stands for the repeats of the notes.
    fn note(&mut self, note: Note, items: &[Item<'_>]) -> Row {
        let events = self.events;
        let entries = events.entries;
        let position = items[0].position;
        let mut series: Vec<Series> = items.iter().filter_map(|item| item.series()).collect();

        // All series are cut to the same length. In a diagram that is mostly calls, the repeats may belong to
        // other requests, so none are folded in.
        let shortest = series.iter().map(|series| series.count).min().unwrap_or(1);
        let count = if self.calls.is_service { 1 } else { shortest };
        for series in &mut series {
            series.count = count;
        }

        let fold = Fold::new(events, &series);
        // Two notes of the same node share a row only as a question and its answer.
        let has_answer = matches!(items, [asks, told] if asks.candidate.nodes == told.candidate.nodes);
        let label = match note {
            Note::Asks(service) if has_answer => {
                let question = Fold::new(events, &series[..1]).to_label(events);
                let answer = Fold::new(events, &series[1..2]).to_label(events);
                Label::plain(format!("asks {}: {question} → {answer}", service.name()))
            }
            _ if has_answer => name_service(note, Fold::new(events, &series[..1]).to_label(events)),
            _ => name_service(note, fold.to_label(events)),
        };

        let mut nodes = IndexSet::default();
        for item in items {
            if let Subject::Note(node, ..) = item.candidate.subject {
                let is_on_client_lane = matches!(note, Note::Log | Note::Split)
                    && is_of_client(&entries[item.position].body)
                    && self.lanes.contains(&CLIENT_LANE);
                nodes.insert(if is_on_client_lane { CLIENT_LANE } else { node });
                self.shown.add(&entries[item.position].event, count);
            }
        }

        let mark = if note == Note::Log { Mark::Log } else { Mark::Note };
        let shape = Shape::Marks(mark, nodes.into_iter().collect());

        let remark = match note {
            Note::File { syncs: true, .. } => self.describe_sync(position),
            _ => self.describe_repeats(&fold),
        };
        let mut remarks: Vec<String> = remark.into_iter().collect();
        remarks.extend(events.remarks.describe(fold.positions.iter().map(|at| &entries[*at])));

        Row {
            is_fatal_line: items.iter().any(|item| events.fatal_line == Some(item.position)),
            ..self.new_row(position, shape, label, &remarks)
        }
    }

    /// Returns a remark on the sync that begins at this position, from the next events of its node.
    /// The remark says that the sync never finishes if the node crashes first, or until when it lasts if it
    /// is slow. Returns `None` if it is quick or fails, or if the run ends first.
    fn describe_sync(&self, position: Position) -> Option<String> {
        let Events { entries, usual_latency, .. } = self.events;
        let begin = &entries[position];
        for (later, entry) in Position::enumerate(entries).skip(position.0) {
            if entry.event.actor() != begin.event.actor() {
                continue;
            }
            match entry.event {
                Event::Life(_, Life::Crashes) => return Some("the sync never finishes".to_owned()),
                Event::Note(_, Note::HasSynced) if entry.at.since(begin.at) > *usual_latency => {
                    return Some(format!("until {}", self.time(later)));
                }
                Event::Note(_, Note::HasSynced | Note::File { syncs: true, fails: true, .. }) => return None,
                _ => {}
            }
        }
        None
    }

    /// Returns a remark such as "x6, until 16.85 s", or `None` if the events of the row are not repeated.
    fn describe_repeats(&self, fold: &Fold) -> Option<String> {
        let count = format_thousands(fold.count as u64);
        let until = self.time(*fold.positions.last()?);
        match fold.count {
            1 => None,
            _ if until == self.time(fold.positions[0]) => Some(format!("x{count}")),
            _ => Some(format!("x{count}, until {until}")),
        }
    }

    /// Returns the copies of the item's message that go to nodes without a lane.
    /// Only the first drawn copy gets them, so that a message with several rows mentions them once.
    fn list_undrawn(&self, item: Item<'_>) -> Vec<Series> {
        let (drawn, undrawn): (Vec<Series>, Vec<Series>) = (item.candidate.series().iter())
            .partition(|copy| self.receivers.contains(&envelope_at(self.events, copy.position).dst));
        if drawn[0].position == item.position { undrawn } else { Vec::new() }
    }

    /// Returns the row of arrows for these messages. It also stands for their repeats and their undrawn
    /// copies.
    fn messages(&mut self, items: &[Item<'_>]) -> Row {
        let events = self.events;
        let position = items[0].position;
        let undrawn = self.list_undrawn(items[0]);
        let series: Vec<_> =
            items.iter().filter_map(|item| item.series()).chain(undrawn.iter().copied()).collect();
        let fold = Fold::new(events, &series);
        self.shown[RowKind::Message] += fold.positions.len();

        let mut arrows = Vec::new();
        for item in items {
            let (Envelope { src, dst, .. }, fate) = message(events, item.position);
            arrows.push(Arrow { src, dst, is_dropped: fate != Fate::Delivered });
        }

        let remarks = self.remark_on_messages(items, &undrawn, &fold);
        let label = label_news(events, &fold.positions).unwrap_or_else(|| fold.to_label(events));
        self.new_row(position, Shape::Arrows(arrows), label, &remarks)
    }

    /// Returns the row that counts the messages of a burst.
    fn burst(&mut self, burst: &[Series]) -> Row {
        let events = self.events;
        let fold =
            Fold { count: burst.len(), positions: burst.iter().map(|series| series.position).collect() };
        self.shown[RowKind::Message] += fold.count;

        let (Envelope { src, dst, .. }, fate) = message(events, burst[0].position);
        let mut remarks: Vec<String> = self.connections.describe(&fold.positions).into_iter().collect();
        remarks.extend(describe_fate(fate, dst));
        remarks.extend(self.describe_repeats(&fold));
        remarks.extend(events.remarks.describe(fold.positions.iter().map(|at| &events.entries[*at])));

        let shape = Shape::Arrows(vec![Arrow { src, dst, is_dropped: fate != Fate::Delivered }]);
        self.new_row(burst[0].position, shape, fold.to_label(events), &remarks)
    }

    /// Returns what the label of a row of messages does not say: the connection, a missing value, drops,
    /// undrawn copies, delays and repeats.
    fn remark_on_messages(&self, items: &[Item<'_>], undrawn: &[Series], fold: &Fold) -> Vec<String> {
        let events = self.events;
        let position = items[0].position;
        let mut remarks = Vec::from_iter(self.connections.describe(&fold.positions));
        if events.withholds_value(position)
            && fold.positions.iter().all(|member| events.lacks_values(*member))
        {
            remarks.push(format!("without {}", events.followed.values.join(", ")));
        }
        if let Some(drops) = describe_drops(events, items) {
            remarks.push(drops);
        }

        if !undrawn.is_empty() {
            let has_arrived = undrawn.iter().any(|copy| fate_at(events, copy.position) == Fate::Delivered);
            let verb = if has_arrived { "sent" } else { "dropped" };
            remarks.push(format!("also {verb} to {}", format_count(undrawn.len() as u64, "other node")));
        }

        // An equal text is called a duplicate only if a followed value or an identifier marks it.
        let is_marked = events.has_mention(position) || !events.texts.at(position).identifiers.is_empty();
        let is_duplicate =
            items.iter().all(|item| events.contrast.novelties[item.position] == Some(Novelty::Duplicate));
        if is_marked && is_duplicate {
            remarks.push("again".to_owned());
        }

        let is_overtaken = items.iter().all(|item| events.overtaken.contains(&item.position));
        if is_overtaken {
            remarks.push("overtaken".to_owned());
        }

        if is_overtaken || events.is_late(position) {
            let verb = if fold.count > 1 { "first sent" } else { "sent" };
            remarks.push(format!("{verb} at {}", self.format.format(envelope_at(events, position).sent)));
        }

        if items.iter().filter_map(|item| item.series()).all(|series| series.keeps_repeating) {
            remarks.push("keeps repeating".to_owned());
        } else if let Some(repeats) = self.describe_repeats(fold) {
            remarks.push(repeats);
        }
        remarks.extend(events.remarks.describe(fold.positions.iter().map(|at| &events.entries[*at])));
        remarks
    }

    /// Returns the line below the diagram, such as "not shown: 12 messages", with any advice about calls.
    /// It must be called after the rows are written, because they count what is shown.
    fn describe_omitted(&self) -> String {
        let events = self.events;
        // Crashes and pauses have no description as faults, so they are counted by the events of their nodes.
        let faults = events.faults.values().filter(|period| describe_beginning(period.fault, &[]).is_some());
        let stops = events.lives.by_node.values().flatten().filter(|(_, life)| is_fault(*life));
        let deviations = events.entries.iter().filter_map(|entry| match &entry.event {
            Event::Deviates(deviation) => describe_deviation(deviation),
            _ => None,
        });
        let mut total = events.total;
        total[RowKind::Fault] = faults.count() + stops.count() + deviations.count();

        let mut text = total.describe_beyond(self.shown);
        if let Some(at) = events.full_at {
            text += &format!("; the run is too long to keep its messages after {}", self.format.format(at));
        }

        let mut parts = Vec::new();
        if !text.is_empty() {
            parts.push(format!("not shown: {text}"));
        }
        if let Some(advice) = &self.calls.advice {
            parts.push(advice.clone());
        }
        parts.join("; ")
    }
}

fn single_arrow(src: NodeId, dst: NodeId) -> Shape {
    Shape::Arrows(vec![Arrow { src, dst, is_dropped: false }])
}

/// Returns the verb for what this number of nodes does.
fn life_verb(life: Life, node_count: usize) -> &'static str {
    let (one, several) = match life {
        Life::Starts => ("starts", "start"),
        Life::Restarts => ("restarts", "restart"),
        Life::Crashes => ("crashes", "crash"),
        Life::LosesDisk => ("crashes and loses its disk", "crash and lose their disks"),
        Life::LosesWrites => ("loses unsynced writes", "lose unsynced writes"),
        Life::Pauses => ("is paused", "are paused"),
        Life::Resumes => ("resumes", "resume"),
    };
    if node_count == 1 { one } else { several }
}

/// Puts the name of the service in front of a label, if the note is about one.
fn name_service(note: Note, label: Label) -> Label {
    let head = match note {
        Note::Asks(service) => format!("asks {}: {}", service.name(), label.head),
        Note::Told(service) => format!("{} answers: {}", service.name(), label.head),
        Note::MissesAnswer(service) => format!("misses the answer of {}: {}", service.name(), label.head),
        Note::Timer
        | Note::Log
        | Note::Emits
        | Note::BeginsSync
        | Note::HasSynced
        | Note::Stalls(_)
        | Note::File { .. }
        | Note::Split
        | Note::OwnPath
        | Note::Waits => return label,
    };
    Label { head, ..label }
}

/// Says why the messages of a row were dropped if all have the same reason, and otherwise to whom. `None` if
/// all have arrived.
fn describe_drops(events: &Events<'_>, items: &[Item<'_>]) -> Option<String> {
    let mut receivers = Vec::new();
    let mut reasons = Vec::new();
    for item in items {
        let (Envelope { dst, .. }, fate) = message(events, item.position);
        if let Some(reason) = describe_fate(fate, dst) {
            receivers.push(dst);
            reasons.push(reason);
        }
    }

    let first = reasons.first()?;
    if reasons.len() == items.len() && reasons.iter().all(|reason| reason == first) {
        Some(first.clone())
    } else {
        Some(format!("dropped to {}", NodeSet::from_nodes(receivers)))
    }
}

fn is_fault(life: Life) -> bool {
    matches!(life, Life::Crashes | Life::LosesDisk | Life::Pauses)
}

/// Says why a message did not arrive. `None` if it did.
pub fn describe_fate(fate: Fate, dst: NodeId) -> Option<String> {
    Some(match fate {
        Fate::Delivered => return None,
        Fate::Discarded => format!("dropped: the connection is dead at {dst}"),
        Fate::Dropped(Cause::Loss) => "lost".to_owned(),
        Fate::Dropped(Cause::Cut(_)) => "dropped".to_owned(),
        Fate::Dropped(Cause::Down | Cause::CrashedWhilePaused) => format!("dropped: {dst} is down"),
        Fate::Dropped(Cause::Absent) => format!("dropped: there is no {dst}"),
        Fate::Dropped(Cause::Unread) => format!("dropped: the queue of {dst} is full"),
        Fate::Dropped(Cause::UnderWay) => "still in flight at the end".to_owned(),
        Fate::Dropped(cause) => describe_drop(cause),
    })
}
