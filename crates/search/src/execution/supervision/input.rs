//! Finds the input of a handler that does not return, and the events before it, by repeating its run up to
//! the call.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::Duration;

use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_diagram::sequence_diagram::terminal::{DiagramStyle, draw_diagram};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::text::{printable, truncate_chars};
use rumormill_engine::base::time::Time;
use rumormill_engine::node::inspection::InspectedState;
use rumormill_engine::sim::active_faults::{is_ruled_out, spare_roles};
use rumormill_engine::sim::order::lean::UNCOUNTED_EVENTS;
use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_engine::watch::descriptions::describe_payload;
use rumormill_harness::handler_status::{HandlerCall, InputKind};
use rumormill_harness::supervision::wait_clock::WaitClock;
use rumormill_harness::supervision::{SpareThread, has_second_overflow};
use rumormill_node::base::id::labels::with_shown_labels;
use rumormill_node::node::roles::layout::RoleLayout;

use super::Recipe;

/// Maximum length of the text of an input, in characters.
const MAX_CHARS: usize = 200;

/// Real time between two checks whether the report can still wait for the input.
/// It is no shorter than the unit of CPU times, in which the [`WaitClock`] advances.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// What has led to a call of a handler, as far as it is known.
#[derive(Default)]
pub(super) struct Prelude {
    /// Its input, such as "the timer `Repair`".
    pub(super) input: Option<String>,
    pub(super) diagram: Option<String>,
}

/// A part of a [`Prelude`]. The input is sent first, because drawing takes time.
enum Finding {
    Input(Option<String>),
    Diagram(Option<String>),
}

/// Repeats a run up to a call of a handler. With a `focus`, it also draws the diagram.
///
/// The result lacks what is not ready within `timeout`, or before the stack of another thread overflows.
/// It is empty if the repetition diverges.
pub(super) fn repeat_until(
    spare_thread: &SpareThread,
    recipe: Recipe,
    call: HandlerCall,
    focus: Option<Focus>,
    timeout: Duration,
) -> Prelude {
    let (sender, findings) = channel();
    let repeat = move || {
        let drawing = focus.map(|focus| Drawing::new(focus, call, &recipe));
        let mut finder = InputFinder { call, events: 0, requests: BTreeMap::new(), drawing, sender };
        (recipe.repeat)(&recipe.scenario, recipe.reseed, &mut finder);
    };
    let mut prelude = Prelude::default();
    spare_thread.run(with_shown_labels(repeat));

    let mut clock = WaitClock::default();
    let mut waited = Duration::ZERO;
    while waited < timeout {
        match findings.recv_timeout(CHECK_INTERVAL) {
            Ok(Finding::Input(input)) => prelude.input = input,
            Ok(Finding::Diagram(diagram)) => return Prelude { diagram, ..prelude },
            Err(RecvTimeoutError::Timeout) if !has_second_overflow() => {}
            Err(_) => break,
        }
        waited += clock.advance(CHECK_INTERVAL);
    }
    prelude
}

/// The events for the diagram of a call.
struct Drawing {
    focus: Focus,
    timeline: Timeline,
    roles: Option<Arc<RoleLayout>>,
}

impl Drawing {
    fn new(focus: Focus, call: HandlerCall, recipe: &Recipe) -> Drawing {
        let mut timeline = Timeline::focused(&focus);
        timeline.expect_events(call.events);
        Drawing { focus, timeline, roles: recipe.roles.clone() }
    }

    /// Adds an event. The run is not shrunk, so it still has faults for hosts that do not allow them.
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        match (*event, &self.roles) {
            (TraceEvent::FaultBegins(_, fault) | TraceEvent::FaultEnds(_, fault), Some(roles))
                if is_ruled_out(fault, roles) => {}
            (TraceEvent::FaultBegins(index, fault), Some(roles)) => {
                self.timeline.see(now, &TraceEvent::FaultBegins(index, &spare_roles(fault, roles)));
            }
            _ => self.timeline.see(now, event),
        }
    }

    fn finish(&self) -> String {
        draw_diagram(&self.timeline, &self.focus, DiagramStyle::default())
    }
}

/// The observer that describes the input of a call and draws the events before it. It then blocks its run
/// forever.
struct InputFinder {
    call: HandlerCall,
    events: u64,
    /// The requests to the node that have no response yet, by the index of their operation.
    requests: BTreeMap<usize, String>,
    drawing: Option<Drawing>,
    sender: Sender<Finding>,
}

impl InputFinder {
    /// Describes the event as the input of the call. Returns `None` if it is of another kind or node.
    /// The first start of a node gets no description either.
    fn describe_event(&self, event: &TraceEvent<'_>) -> Option<String> {
        let (node, text) = match (self.call.input, *event) {
            (InputKind::Start, TraceEvent::Start(node, 1..)) => (node, "its restart".to_owned()),
            (InputKind::Message, TraceEvent::Deliver(envelope, body)) => (
                envelope.dst,
                format!("the message `{}` from {}", describe_payload(body, MAX_CHARS), envelope.src),
            ),
            (InputKind::Request, TraceEvent::Request(operation, _, node)) => {
                (node, format!("the request `{}`", self.requests.get(&operation)?))
            }
            (InputKind::Timer, TraceEvent::Timer(node, timer)) => (
                node,
                format!("the timer `{}`", truncate_chars(&printable(&format!("{timer:?}")), MAX_CHARS)),
            ),
            (InputKind::Answer, TraceEvent::Told(node, service, body)) => {
                (node, format!("the answer `{}` of {service}", describe_payload(body, MAX_CHARS)))
            }
            _ => return None,
        };
        (node == self.call.node).then_some(text)
    }
}

impl Observer for InputFinder {
    fn wants_logs(&self) -> bool {
        self.drawing.is_some()
    }

    fn wants_states(&self) -> bool {
        self.drawing.is_some()
    }

    fn see_state(&mut self, now: Time, node: NodeId, state: &InspectedState<'_>) {
        if let Some(drawing) = &mut self.drawing {
            drawing.timeline.see_state(now, node, state);
        }
    }

    /// Follows the repetition of a run. At the stuck call, it sends the input and the diagram, and never
    /// returns.
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if let Some(drawing) = &mut self.drawing {
            drawing.see(now, event);
        }

        // The event that delivers a request has only the index of its operation, so keep the text for it.
        if let TraceEvent::Invoke(operation, _, node, request, _) = *event
            && node == self.call.node
        {
            self.requests.insert(operation, describe_payload(request, MAX_CHARS));
        }
        if let TraceEvent::Response(operation, ..) = *event {
            self.requests.remove(&operation);
        }

        // The call is identified by the number of events up to it, or else by its time and its input.
        if !event.is_annotation() {
            self.events += 1;
        }
        let is_call = match self.call.events {
            UNCOUNTED_EVENTS => {
                now > self.call.at || (now == self.call.at && self.describe_event(event).is_some())
            }
            count => self.events == count,
        };
        if is_call {
            // At another time, the repetition has diverged from the run.
            let mut diagram = None;
            if now == self.call.at {
                _ = self.sender.send(Finding::Input(self.describe_event(event)));
                diagram = self.drawing.as_ref().map(Drawing::finish);
            }
            _ = self.sender.send(Finding::Diagram(diagram));

            // Returning would call the stuck handler again, so this thread sleeps until the process ends.
            loop {
                std::thread::park();
            }
        }
    }
}
