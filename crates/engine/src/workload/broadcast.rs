//! Broadcast: clients send values to any node, and every node must get them (Maelstrom's broadcast workload).
//!
//! The workload knows no protocol.
//! The judge reports the figures of Jepsen's set-full checker and the strict verdict of `set_full`.

pub use rumormill_node::workload::broadcast::{Broadcast, Request, Response};

pub use super::deliveries::Event;
pub use super::set_figures::Figures;
use crate::base::id::Members;
use crate::base::rng::Key;
use crate::base::value::{Value, ValueList};
use crate::workload::deliveries::PropagationLog;
use crate::workload::load::Load;
use crate::workload::recovery::RecoveryPlan;
use crate::workload::set::{self, SetWorkload};
use crate::workload::set_figures;
use crate::workload::{
    EntryOf, Figure, Judged, Operation, ReadOrWrite, RunContext, RunFigures, Synopsis, Verdict, Workload,
};

impl Workload for Broadcast {
    const IS_IN_MAELSTROM: bool = true;
    const NAME: &'static str = "broadcast";
    const ABOUT: &'static str = "clients send values; every node must get all of them";
    const METRICS: &'static [Figure] = set_figures::METRICS;
    const ANNOUNCED: &'static [&'static str] = set_figures::ANNOUNCED;
    // A value that an earlier read has shown must not vanish.
    const KEEPS_EARLIER_ANSWERS: bool = true;
    const GREETINGS: u64 = 4;
    type Config = Load;
    type Witness = PropagationLog;
    type Figures = Figures;

    /// Draws broadcasts and reads with equal probability. The broadcasts send 0, 1, 2, and so on.
    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        let mut next_value = 0;
        load.draw(members, clients, key, |stream| match stream.below(2) {
            0 => {
                let message = Value::from(next_value);
                next_value += 1;
                (Request::Broadcast { message }, ReadOrWrite::Changes)
            }
            _ => (Request::Read, ReadOrWrite::Reads),
        })
    }

    fn recovery_plan(_: &Load, history: &[EntryOf<Self>]) -> Option<RecoveryPlan<Request, Response>> {
        let added = history.iter().filter_map(|entry| Self::added_value(&entry.request));
        Some(RecoveryPlan::writing(added, |message| Request::Broadcast { message }))
    }

    fn final_request() -> Option<Request> {
        Some(Request::Read)
    }

    fn is_read(request: &Request) -> bool {
        match request {
            Request::Broadcast { .. } => false,
            Request::Read | Request::GossipStats => true,
        }
    }

    /// Returns whether a response has the right type for a request.
    /// Overridden for speed: the default compares type names, and `explore` calls this for every operation of
    /// every run.
    fn answers(request: &Request, response: &Response) -> bool {
        match request {
            Request::Broadcast { .. } => matches!(response, Response::BroadcastOk),
            Request::Read => matches!(response, Response::ReadOk { .. }),
            Request::GossipStats => matches!(response, Response::GossipStatsOk { .. }),
        }
    }

    fn added_value_mut(request: &mut Request) -> Option<&mut Value> {
        if let Request::Broadcast { message } = request { Some(message) } else { None }
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        super::set::synopsis(run)
    }

    fn witness(members: &Members) -> PropagationLog {
        PropagationLog::new(members)
    }

    fn judge(history: &[EntryOf<Self>], log: &PropagationLog, context: &RunContext<'_>) -> Judged<Figures> {
        set::judge::<Self>(history, log, context, None)
    }

    fn judge_for(
        _: &Load,
        history: &[EntryOf<Self>],
        log: &PropagationLog,
        context: &RunContext<'_>,
        figures: &[&str],
    ) -> Judged<Figures> {
        set::judge::<Self>(history, log, context, Some(figures))
    }

    fn verdict(
        _: &Load,
        history: &[EntryOf<Self>],
        log: &PropagationLog,
        context: &RunContext<'_>,
    ) -> Verdict {
        set::verdict::<Self>(history, log, context)
    }
}

impl SetWorkload for Broadcast {
    fn added_value(request: &Request) -> Option<&Value> {
        if let Request::Broadcast { message } = request { Some(message) } else { None }
    }

    fn read_values(response: &Response) -> Option<&ValueList> {
        if let Response::ReadOk { messages } = response { Some(messages) } else { None }
    }
}

#[cfg(test)]
mod tests;
