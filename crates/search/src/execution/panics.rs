//! Runs that do not end normally.
//! If a handler panics, only its run fails, and the report names the node and the time.

use std::any::Any;

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::rounded::format_time;
use rumormill_engine::base::text::format_count;
use rumormill_engine::base::time::Time;
use rumormill_engine::node::wire::Payload;
use rumormill_engine::sim::{EndlessExchange, Envelope, RunOutcome, Sign};
use rumormill_engine::watch::descriptions::payload_type;
use rumormill_engine::workload::Problem;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_harness::handler_status::HandlerStatus;
use rumormill_harness::panics::{join_lines, locate_described_panic, note_described_panic, panic_message};

/// How a run ended, and the details that are needed to report an abnormal end.
pub(crate) struct RunEnd<'a> {
    pub(crate) outcome: Result<RunOutcome, Box<dyn Any + Send>>,
    pub(crate) handler: &'a HandlerStatus,
    /// The name of the invariant that has panicked, if one has.
    pub(crate) invariant: Option<&'static str>,
    pub(crate) now: Time,
    pub(crate) max_events: u64,
    /// The exchange of messages that has stopped the run, if one has.
    pub(crate) exchange: Option<EndlessExchange>,
    /// If the run would not end, the messages that have not arrived, in the order of sending.
    pub(crate) messages: Vec<(Envelope, &'a dyn Payload)>,
}

impl RunEnd<'_> {
    /// Returns the problem that ended the run early, if any.
    pub(crate) fn into_problem(self) -> Option<Problem> {
        match self.outcome {
            Ok(RunOutcome::Done) => None,
            Ok(RunOutcome::Livelock(time)) => Some(match self.exchange {
                Some(exchange) => describe_exchange(exchange, time, &self.messages),
                None => self.describe_livelock(time),
            }),
            Ok(RunOutcome::MaxEvents(time)) => Some(self.describe_event_limit(time)),
            Ok(RunOutcome::Stranded(error)) => {
                Some(Problem::new(ProblemKind::NotSerializable, error.to_string()))
            }
            Err(panic) => Some(describe_panic(&*panic, self.handler, self.invariant, self.now)),
        }
    }

    /// Returns the problem of a run whose virtual time has stopped at `time`.
    fn describe_livelock(&self, time: Time) -> Problem {
        let call = self.handler.latest_call();
        let mut last = format!("In the end {} was handling {}", call.node, call.input.describe());
        let earlier_count = self.messages.partition_point(|(envelope, _)| envelope.sent < time);
        if let Some(name) = find_usual_type(&self.messages[earlier_count..]) {
            last += &format!(", and the nodes were mostly sending `{name}`");
        }

        let time = format_time(time);
        let cause = "events cause each other without end, so the virtual time does not advance";
        let advice = "Look for messages or timers without delay that are repeated forever";
        Problem::new(ProblemKind::Livelock, format!("livelock: at {time}, {cause}. {last}. {advice}"))
    }

    /// Returns the problem of a run that has reached `max_events` at `time`.
    fn describe_event_limit(&self, time: Time) -> Problem {
        let time = format_time(time);
        let limit = self.max_events;
        let cause = describe_latest_messages(&self.messages);
        let text = format!(
            "the run was stopped at {time}, after max_events = {limit} events. {cause}If the run needs more, increase max_events"
        );
        Problem::new(ProblemKind::MaxEvents, text)
    }
}

/// Returns the problem for an exchange that has stopped a run at `time`, with these messages in flight.
fn describe_exchange(
    exchange: EndlessExchange,
    time: Time,
    messages: &[(Envelope, &dyn Payload)],
) -> Problem {
    let sign = match exchange.sign {
        Sign::Repeats => "It repeats the same messages".to_owned(),
        Sign::PileUp(count) => format!("{count} such exchanges are under way"),
        Sign::Size | Sign::Lasts => "That is far more than the requests need".to_owned(),
    };
    let usual = find_usual_type(messages).map_or_else(String::new, |name| format!(", mostly `{name}`"));

    let end = format_time(time);
    let period = if exchange.began == time {
        format!("At {end}")
    } else {
        format!("From {} to {end}", format_time(exchange.began))
    };
    let size = format_count(exchange.message_count, "message");
    let text = format!(
        "livelock: the nodes answer each other without end. {period}, one exchange has had {size}{usual}, without \
         a timer or a request. {sign}. Look for nodes that forward what is not new, or miss that a \
         reconciliation is done. If they are meant to be that busy, write \"max_events\": 200000000 in the scenario"
    );
    Problem::new(ProblemKind::Livelock, text)
}

/// Returns the problem for the panic that this thread has caught last.
pub(super) fn describe_panic(
    panic: &(dyn Any + Send),
    handler: &HandlerStatus,
    invariant: Option<&str>,
    now: Time,
) -> Problem {
    let message = panic_message(panic);
    note_described_panic(message);
    let location = locate_described_panic();
    let (at, detail) = match location {
        Some(location) => (format!(" at {location}"), format!("{message}, at {location}")),
        None => (String::new(), message.to_owned()),
    };
    let kind = ProblemKind::Panic.with_detail(&without_numbers(&detail));

    let time = format_time(now);
    let event = match (handler.describe_unfinished(), invariant) {
        (Some((node, input)), _) => format!("{node} panicked{at}, handling {input} at {time}"),
        (None, Some(name)) => {
            format!("the invariant \"{name}\" panicked{at}, checking the cluster at {time}")
        }
        (None, None) => format!("there was a panic{at}, outside the handlers, at {time}"),
    };
    Problem::new(kind, format!("{event}: {}", join_lines(message)))
}

/// Returns the most frequent type among the latest messages.
/// Older messages do not count, because they may only have been held back.
fn find_usual_type(messages: &[(Envelope, &dyn Payload)]) -> Option<String> {
    const LATEST_COUNT: usize = 100;
    let mut counts: IndexMap<String, usize> = IndexMap::default();
    for (_, message) in &messages[messages.len().saturating_sub(LATEST_COUNT)..] {
        *counts.entry(payload_type(*message)).or_default() += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(name, _)| name)
}

/// Returns sentences that name what the nodes were sending. Empty without messages.
fn describe_latest_messages(messages: &[(Envelope, &dyn Payload)]) -> String {
    let Some(name) = find_usual_type(messages) else { return String::new() };
    format!(
        "The nodes were mostly sending `{name}`. Look for a message that they repeat or pass around without \
         end; a latency makes that cheaper. "
    )
}

/// Masks the numbers in a panic message ("index 7 is out" becomes "index # is out"), so that similar failures
/// get one fingerprint.
fn without_numbers(message: &str) -> String {
    message.split(|c: char| c.is_ascii_digit()).filter(|part| !part.is_empty()).collect::<Vec<_>>().join("#")
}
