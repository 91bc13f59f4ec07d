//! A faulty node for the judge of sets: it acknowledges elements before they are on disk, and a crash loses
//! them.

use rumormill::node::{Call, Context, Node};
use rumormill::time::Span;
use rumormill::workload::Problem;
use rumormill::workload::g_set::{Event, GSet, Request, Response};
use rumormill::{NodeId, Value, ValueSet};
use serde::{Deserialize, Serialize};

use super::{Liar, Lie, Mistake, contains_any};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Message {
    State { elements: Vec<Value> },
}

/// The mistake.
pub(crate) const ACKNOWLEDGES_EARLY: u8 = 1;

/// Writes new elements to its disk twice a second, and then sends its whole set to all nodes.
/// The correct node acknowledges an element when it is on disk.
pub(crate) struct FaultySet {
    lie: u8,
    /// Elements that are not on disk yet, with the requests to acknowledge then.
    unwritten: Vec<(Value, Option<Call>)>,
    disk: ValueSet,
}

impl FaultySet {
    fn write(&mut self, element: Value, ctx: &mut Context<'_, Self>) {
        if self.disk.insert(element.clone()) {
            ctx.emit(Event::Delivered { value: element, hops: 0 });
        }
    }
}

impl Node for FaultySet {
    type Config = Lie;
    type Workload = GSet;
    type Message = Message;
    type Timer = ();
    type Durable = ValueSet;

    fn start(config: &Lie, disk: ValueSet, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), Span::from_millis(500));
        FaultySet { lie: config.lie, unwritten: Vec::new(), disk }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Add { element } if self.lie == ACKNOWLEDGES_EARLY => {
                self.unwritten.push((element, None));
                ctx.reply(call, Response::AddOk);
            }
            Request::Add { element } => self.unwritten.push((element, Some(call))),
            Request::Read => ctx.reply(call, Response::ReadOk { value: self.disk.iter().cloned().collect() }),
        }
    }

    fn on_message(&mut self, _: NodeId, Message::State { elements }: Message, ctx: &mut Context<'_, Self>) {
        for element in elements {
            self.write(element, ctx);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        for (element, call) in std::mem::take(&mut self.unwritten) {
            self.write(element, ctx);
            if let Some(call) = call {
                ctx.reply(call, Response::AddOk);
            }
        }

        let me = ctx.me();
        let elements: Vec<_> = self.disk.iter().cloned().collect();
        for peer in ctx.nodes().iter().filter(|peer| *peer != me) {
            ctx.send(peer, Message::State { elements: elements.clone() });
        }

        ctx.set_timer((), Span::from_millis(500));
    }

    fn durable(&self) -> &ValueSet {
        &self.disk
    }
}

impl Liar for FaultySet {
    const MISTAKES: &'static [Mistake] =
        &[Mistake::new(ACKNOWLEDGES_EARLY, "acknowledges before it is on disk", &["never got it"])];
    const TIME_LIMIT: &'static str = "4s";
    const LOAD: &'static str = r#""rate": 20"#;
    /// Two nodes crash just before they write to their disks.
    const STORM: &'static str = r#"
        "nodes": 5, "network": { "latency": { "uniform": { "min": "1ms", "max": "50ms" } } },
        "faults": [{ "at": "1999ms", "for": "100ms", "fault": { "crash": ["n1", "n2"] } }], "settle": "2s""#;

    /// The mistake has no other consequences.
    fn is_reported(problems: &[Problem], reported: &[&str]) -> bool {
        problems.iter().all(|problem| contains_any(problem, reported))
    }
}

test_liars!(FaultySet);
