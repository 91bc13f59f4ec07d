//! Clients give messages to two nodes, and each reports what it receives from the other. This is the test of
//! a transport.
//!
//! A node passes [`Message::to_bytes`] to its library, and what the library delivers to an [`Inbox`]. The
//! judge demands nothing across connections. `docs/reference/workloads.md` has the rules.
//!
//! Some transports never retransmit while new traffic keeps resetting their timer, and a quiet end of the run
//! would hide that bug. So if a message is still missing at the time limit, its client keeps sending short
//! messages.

use std::collections::BTreeSet;

use super::forgiven::{Forgivable, forgive};
use super::load::{Load, config_with_load};
use super::problem_kind::ProblemKind;
use super::recovery::RecoveryPlan;
use super::{
    EntryOf, FaultClass, Figure, Judged, LoadExtension, Metric, Operation, Outcome, Phase, Problem,
    ReadOrWrite, Reason, RunContext, RunFigures, Synopsis, Verdict, Workload,
};
use crate::base::id::{Members, NodeId};
use crate::base::rng::Key;
use crate::base::rounded::format_span;
use crate::base::text::format_count;
use crate::base::time::{Span, Time};

mod flow;

use flow::{Flow, list_connections, list_flows};
pub use rumormill_node::workload::channel::{Channel, Event, Inbox, Message, Request, Response};

use super::Citation;
use super::fault_period::find_first_disturbance;

/// The limit of `max_size`, in bytes.
const MAX_SIZE: u32 = 1 << 20;
/// Time between two messages while the load goes on. It is shorter than common retransmission timeouts.
const EXTENSION_INTERVAL: Span = Span::from_millis(25);
/// Number of these messages between two looks at whether the old one has arrived.
const EXTENSION_BATCH: u32 = 40;
/// Time after the end of a fault in which the fault explains that a node gives up its connection.
const DISCONNECTION_DELAY: Span = Span::from_secs(10);

/// Time without a message after which a transport may close its connection as idle.
const MIN_IDLE_TIME: Span = Span::from_secs(2);
/// Time before such an end in which a message may have come too late to prevent it.
const CLOSING_TIME: Span = Span::from_millis(500);

type Sending = EntryOf<Channel>;
type Events = Vec<(Time, NodeId, Event)>;

config_with_load! {
    #[non_exhaustive]
    schema_name: "Channel",
    rate_doc: "Messages per second, in both directions together.",
    /// Whether each accepted message must arrive, unless its connection ends.
    pub complete: bool,
    /// Whether messages must arrive in the order in which they were accepted.
    pub ordered: bool,
    /// Whether a message must arrive at most once.
    pub unique: bool,
    /// Maximum length of a message in bytes. Most are much shorter.
    pub max_size: u32,
}

impl Default for Config {
    fn default() -> Config {
        Config { load: Load::default(), complete: true, ordered: true, unique: true, max_size: 4_000 }
    }
}

impl Workload for Channel {
    const NAME: &'static str = "channel";
    const ABOUT: &'static str = "clients give messages to two nodes; each must receive those of the other";
    const METRICS: &'static [Figure] = &[
        Figure::gain("acknowledged", "messages that a node accepted"),
        Figure::gain("received", "messages that arrived before their connection ended"),
    ];
    /// A restart needs a new connection, which not every transport can make. Without one, nothing is checked
    /// after the first crash.
    const SURVIVES: &'static [FaultClass] = &[
        FaultClass::Partition,
        FaultClass::Pause,
        FaultClass::Flaky,
        FaultClass::Slow,
        FaultClass::Skew,
        FaultClass::Suspend,
    ];
    const NODE_COUNT: Option<u32> = Some(2);
    const LOAD_EXTENSION: Option<LoadExtension<Self>> = Some(extend_load);
    type Config = Config;
    type Witness = Events;
    type Figures = ();

    fn problem(config: &Config) -> Option<(&'static str, String)> {
        if !(Message::MIN_SIZE..=MAX_SIZE).contains(&config.max_size) {
            return Some(("max_size", format!("write a number from {} to {MAX_SIZE}", Message::MIN_SIZE)));
        }
        config.load.validation_error()
    }

    /// Draws requests to send messages with the ids 1, 2, and so on, and with random sizes up to `max_size`.
    fn draw(config: &Config, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        let mut id = 0;
        config.load.draw(members, clients, key, |rng| {
            id += 1;
            // Dividing by 1, 4, 16 or 64 gives both short messages, which share a packet, and long ones,
            // which need several.
            let uniform_size = 1 + rng.below(u64::from(config.max_size));
            let divisor = 4_u64.pow(rng.below(4) as u32);
            let message = Message::new(id, Message::MIN_SIZE.max((uniform_size / divisor) as u32));
            (Request::Send { message }, ReadOrWrite::Changes)
        })
    }

    /// Plans one more short message, which a node without a connection may refuse.
    fn recovery_plan(_: &Config, history: &[Sending]) -> Option<RecoveryPlan<Request, Response>> {
        let highest = history.iter().map(|entry| message_of(entry).id).max()?;
        Some(RecoveryPlan::offering(move |attempt| Request::Send {
            message: Message::new(highest.wrapping_add(1 + attempt as u32), Message::MIN_SIZE),
        }))
    }

    /// A transport need not open another connection after one has ended.
    fn excuses_refusals(events: &Events, context: &RunContext<'_>) -> bool {
        list_connections(events, context).iter().any(|connection| connection.end.is_some())
    }

    fn describe_request(Request::Send { message }: &Request) -> Option<String> {
        Some(format!("send message {} of {} bytes", message.id, message.size))
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        let accepted = format_count(run.count("acknowledged"), "message");
        Synopsis::new(format!("The channel accepted {accepted}, and delivered {}", run.count("received")))
    }

    fn witness(_: &Members) -> Events {
        Vec::new()
    }

    fn judge(history: &[Sending], events: &Events, context: &RunContext<'_>) -> Judged<()> {
        Self::judge_by(&Config::default(), history, events, context)
    }

    /// Checks both directions of every connection by the rules that `config` turns on.
    /// The verdict is unknown if the nodes are external programs, or if no message arrived and no rule was
    /// broken.
    fn judge_by(
        config: &Config,
        history: &[Sending],
        events: &Events,
        context: &RunContext<'_>,
    ) -> Judged<()> {
        let flows = list_flows(config, history, events, context);
        let received: usize = flows.iter().map(|flow| flow.received_count()).sum();
        let acknowledged = history.iter().filter(|entry| is_accepted(entry)).count();

        let mut problems: Vec<_> = flows.iter().filter_map(|flow| flow.violation.clone()).collect();
        // Messages that never arrived are reported only if no other rule was broken.
        if problems.is_empty() {
            problems.extend(find_uncaused_disconnection(history, events, context));
        }
        if problems.is_empty() {
            problems.extend(flows.iter().filter_map(|flow| flow.describe_undelivered()));
        }

        if problems.is_empty() {
            count_forgiven(config, history, events, context);
        }

        let mut judged = Judged::new(problems);
        // Only runs of external programs have a grace period.
        let is_external = context.grace.is_some();
        if is_external {
            let reason = "programs emit no events, so nothing shows what they have received";
            judged.problems = vec![Problem::new(ProblemKind::Undecided, reason)];
        }
        if is_external || (received == 0 && judged.problems.is_empty()) {
            judged.strict = Verdict::Unknown;
            judged.maelstrom = Verdict::Unknown;
        }

        judged
            .with("acknowledged", Metric::Count(acknowledged as u64))
            .with("received", Metric::Count(received as u64))
            .with_omission(describe_omission(&flows, history, events, context))
    }
}

/// Returns the problem of a node that has given up its connection before any fault, unless that was idle.
fn find_uncaused_disconnection(
    history: &[Sending],
    events: &Events,
    context: &RunContext<'_>,
) -> Option<Problem> {
    let calm_end = find_first_disturbance(context);
    let has_arrived = |entry: &Sending| {
        events.iter().any(|(.., event)| *event == Event::Received { message: message_of(entry) })
    };
    let find_use = |at: Time| {
        history.iter().filter(|entry| is_accepted(entry)).rfind(|entry| {
            let age = at.since(entry.invoked.at);
            age > CLOSING_TIME && (age < MIN_IDLE_TIME || !has_arrived(entry))
        })
    };

    let mut ends = events.iter().filter(|(at, _, event)| *event == Event::Disconnected && *at < calm_end);
    let (at, node, in_use) = ends.find_map(|&(at, node, _)| Some((at, node, find_use(at)?)))?;
    let text = format!("{node} gave up its connection while that was in use, although there was no fault");
    Some(
        context.cite(Problem::new(ProblemKind::GaveUp, text), || Citation::at(at, node).with(in_use.invoked)),
    )
}

/// Counts the connections that have ended, and the messages that a run without problems has not delivered.
fn count_forgiven(config: &Config, history: &[Sending], events: &Events, context: &RunContext<'_>) {
    let connections = list_connections(events, context);
    let ended = connections.iter().filter(|connection| connection.end.is_some());
    forgive(context, Forgivable::EndedConnection, ended.count());
    if !config.complete {
        return;
    }

    let accepted = history.iter().filter(|entry| is_accepted(entry));
    let mut missing: BTreeSet<u32> = accepted.map(|entry| message_of(entry).id).collect();
    for (.., event) in events {
        if let Event::Received { message } = event {
            missing.remove(&message.id);
        }
    }
    forgive(context, Forgivable::UndeliveredMessage, missing.len());
}

/// Returns what the judge could not check in this run, in words that continue "not checked:".
/// Only the first such gap is named. Returns `None` if there is none.
fn describe_omission(
    flows: &[Flow<'_>],
    history: &[Sending],
    events: &Events,
    context: &RunContext<'_>,
) -> Option<String> {
    let disconnection = events.iter().find(|(.., event)| *event == Event::Disconnected);
    if let Some((at, node, _)) = disconnection
        && context.faults().iter().all(|fault| *at < fault.from)
    {
        return Some(format!("the messages of a connection that {node} gave up without a fault"));
    }
    if let Some(node) = find_unexplained_loss(flows, events, context) {
        return Some(format!(
            "the messages that were lost when {node} gave up its connection, more than {} after the last fault",
            format_span(DISCONNECTION_DELAY)
        ));
    }
    if list_connections(events, context).iter().all(|connection| connection.end.is_some()) {
        return Some("what followed the end of the connection, since no node reported a new one".to_owned());
    }

    for node in context.members.iter() {
        let mut requests = history.iter().filter(|entry| entry.node == node).peekable();
        if requests.peek().is_some() && !requests.any(is_accepted) {
            return Some(format!("messages from {node}, which accepted none"));
        }
    }
    None
}

/// Returns a node that gave up a connection with missing messages, long after all earlier faults had ended.
///
/// That hides a transport without retransmission, but is no proof of one. A correct transport may back off
/// for minutes, meet random loss, or close an idle connection just when its peer sends.
fn find_unexplained_loss(flows: &[Flow<'_>], events: &Events, context: &RunContext<'_>) -> Option<NodeId> {
    let faults = context.faults();
    let is_explained = |end: Time| {
        faults.iter().any(|fault| fault.from <= end && end.since(fault.to) <= DISCONNECTION_DELAY)
    };

    flows.iter().filter_map(Flow::find_lossy_end).filter(|end| !is_explained(*end)).find_map(|end| {
        let (_, node, _) =
            events.iter().find(|(at, _, event)| (*at, *event) == (end, Event::Disconnected))?;
        Some(*node)
    })
}

/// Returns a batch of short messages from each sender whose old message is still missing.
///
/// A transport may wrongly reset its retransmission timer whenever it sends. If the load simply stopped, the
/// timer would fire and hide this bug. The batch is empty if no message is stuck, and the cluster may then
/// settle.
fn extend_load(
    config: &Config,
    history: &[Sending],
    events: &Events,
    context: &RunContext<'_>,
) -> Vec<Operation<Request>> {
    let flows = list_flows(config, history, events, context);
    let mut id = history.iter().map(|entry| message_of(entry).id).max().unwrap_or(0);
    let mut stuck: Vec<_> = flows.iter().filter_map(|flow| flow.find_stuck()).collect();
    // More requests would only lengthen the queue of a sender that cannot keep up.
    stuck.retain(|old| {
        let latest = history.iter().rfind(|entry| entry.node == old.node);
        latest.is_some_and(|entry| !matches!(entry.outcome, Outcome::Info(Reason::TimedOut)))
    });

    let mut operations = Vec::new();
    let mut at = context.ended;
    for _ in 0..EXTENSION_BATCH {
        at = at + EXTENSION_INTERVAL;
        for old in &stuck {
            id = id.wrapping_add(1);
            operations.push(Operation {
                at,
                client: old.client,
                node: old.node,
                request: Request::Send { message: Message::new(id, Message::MIN_SIZE) },
                effect: ReadOrWrite::Changes,
                phase: Phase::Final,
            });
        }
    }
    operations
}

fn message_of(entry: &Sending) -> Message {
    let Request::Send { message } = entry.request;
    message
}

fn is_accepted(entry: &Sending) -> bool {
    matches!(entry.outcome, Outcome::Ok(_))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::ClientId;
    use crate::workload::{FaultLog, FaultPeriod, HistoryIndex};

    fn second(count: u64) -> Time {
        Time::ZERO + Span::from_secs(count)
    }

    /// A partition from 2 s until this time.
    #[derive(Debug)]
    struct Partition(Time);

    impl FaultLog for Partition {
        fn periods(&self) -> Vec<FaultPeriod> {
            vec![FaultPeriod {
                kind: "partition",
                nodes: Vec::new(),
                from: second(2),
                to: self.0,
                links: None,
            }]
        }
    }

    /// Judges a run in which n0 accepts messages at 1 s and 2 s, and the first `received_count` of them
    /// arrive. n1 reconnects at each of `reconnections`, in seconds. Returns the verdict and what was not
    /// checked.
    fn judge_run(healed_at: Time, received_count: u32, reconnections: &[u64]) -> (Verdict, String) {
        let mut history = Vec::new();
        let mut events = Vec::new();
        for id in [1, 2] {
            let message = Message::new(id, 20);
            let at = second(id.into());
            history.push(Sending {
                client: ClientId(0),
                node: NodeId(0),
                request: Request::Send { message },
                phase: Phase::Storm,
                invoked: HistoryIndex { index: u64::from(2 * id), at },
                completed: HistoryIndex { index: u64::from(2 * id + 1), at },
                outcome: Outcome::Ok(Response::SendOk),
            });
            if id <= received_count {
                events.push((at, NodeId(1), Event::Received { message }));
            }
        }
        for &at in reconnections {
            events
                .extend([Event::Disconnected, Event::Connected].map(|event| (second(at), NodeId(1), event)));
        }

        let members = Members::all(2);
        let context = RunContext { fault_log: &Partition(healed_at), ..RunContext::new(&members) };
        let judged = Channel::judge(&history, &events, &context);
        (judged.strict, judged.omissions.concat())
    }

    #[test]
    fn a_connection_that_ends_with_a_loss_long_after_the_faults_gets_a_warning() {
        let clean = (Verdict::Pass, String::new());
        assert_eq!(judge_run(second(3), 1, &[13]), clean, "the fault has only just ended");
        assert_eq!(judge_run(second(40), 1, &[30]), clean, "the fault goes on");
        assert_eq!(judge_run(Time::MAX, 1, &[30]), clean, "the fault never ends");
        assert_eq!(judge_run(second(3), 2, &[30]), clean, "nothing is missing");
        assert_eq!(judge_run(second(3), 1, &[4, 30]), clean, "only the first connection lost a message");

        let (verdict, omission) = judge_run(second(3), 1, &[14]);
        assert_eq!(verdict, Verdict::Pass);
        assert!(omission.contains("n1 gave up its connection, more than 10 s after"), "{omission}");
        assert_eq!(judge_run(second(3), 1, &[]).0, Verdict::Fail);
    }
}
