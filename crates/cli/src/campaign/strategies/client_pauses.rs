//! Pauses a client while it works between two exchanges with the servers, for nearly as long as its request
//! may take.
//!
//! Its lock or lease can then expire, and what it has read can become stale, while its write is still
//! acknowledged. A random pause rarely has both the right moment and the right length.

use rumormill_engine::sim::PacketHost;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::sim::script::effect::Target;
use rumormill_engine::sim::script::{Anchor, Cue, Line, Rest, Round, Script, scale};
use rumormill_engine::sim::step::log::UsualTask;
use rumormill_engine::sim::step::{StepEvent, TaskClass};
use rumormill_engine::workload::ReadOrWrite;
use rumormill_node::time::Span;
use rumormill_search::Protocol;
use rumormill_search::plan::deal::Turn;

use super::steps::pairs::to_client_pause;
use crate::campaign::strategy_parts::planner::{Planner, TimedScenario};
use crate::campaign::strategy_parts::size::Size;
use crate::campaign::strategy_parts::strategy::{Offer, Refusal, Strategy, require};
use crate::campaign::strategy_parts::{Basis, PlannedRun};

/// The shortest silence of a client that counts as work.
const MIN_WORK: Span = Span::from_millis(20);

/// The longest pause, whatever the timeout of requests.
const MAX_PAUSE: Span = Span::from_secs(60);

/// The share of a write's spare time that a pause takes. The rest allows for a slower end of the write.
const PAUSE_SHARE: f64 = 0.9;

/// The least and the greatest length of a run, in pauses, and the number of its requests.
const PAUSE_COUNTS: [usize; 2] = [3, 6];
const REQUEST_COUNT: f64 = 120.0;

struct ClientPauses {
    /// A light load, which often leaves the lock free when a paused client returns, and one that may not.
    loads: [TimedScenario; 2],
    /// The steps after which a client works, each with the length of its pause.
    pauses: Vec<(Anchor, Span)>,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    require(
        planner.basis.kinds.contains(&NemesisKind::OneClient),
        Refusal::System("the hunt lacks that kind"),
    )?;

    let timeout = planner.largest().timeout;
    let pauses: Vec<_> =
        planner.measured.calm.tasks.iter().flat_map(|task| list_pauses(task, timeout)).collect();
    let Some(longest) = pauses.iter().map(|(_, lasts)| *lasts).max() else {
        return Err(Refusal::System("no client works in the middle of a write"));
    };

    planner.require_scripts()?;
    planner.require_open_load()?;

    let [least, most] = PAUSE_COUNTS.map(|count| scale(longest, count as f64));
    // The last quarter has no faults, so the run must grow by more than its delay.
    let delay = planner.given.faults.delay.unwrap_or_default();
    let seconds = planner.choose_length(most).max(least + delay).as_secs_f64().ceil();
    let time_limit = Span::from_secs(seconds as u64) + delay;
    let rate = REQUEST_COUNT / time_limit.as_secs_f64();
    let load = |rate| planner.load_for_scripts(time_limit, rate).map(|timed| planner.with_few_clients(timed));
    let loads = [load(planner.choose_light_rate(rate))?, load(planner.choose_rate(rate))?];
    Ok(Box::new(ClientPauses { loads, pauses }))
}

/// Returns the steps of a write after which its client is silent for a while, and then sends again.
fn list_pauses(task: &UsualTask, timeout: Span) -> Vec<(Anchor, Span)> {
    let (Some((first, _)), Some((last, _))) = (task.steps.first(), task.steps.last()) else {
        return Vec::new();
    };

    let latency = last.at.since(first.at);
    let lasts = scale(Span::from_nanos(timeout.as_nanos().saturating_sub(latency.as_nanos())), PAUSE_SHARE);
    if first.class != TaskClass::Request(ReadOrWrite::Changes) || lasts < latency {
        return Vec::new();
    }

    let mut pauses = Vec::new();
    let mut received = None;
    for (index, (step, _)) in task.steps.iter().enumerate() {
        if step.client().is_some() {
            received = Some((index, step.at));
        } else if let StepEvent::Arrival(arrival) = step.event
            && matches!(arrival.src, PacketHost::Client(_))
            && let Some((index, at)) = received.take()
            && arrival.sent >= at + MIN_WORK
        {
            pauses.push((task.to_anchor(index), lasts.min(MAX_PAUSE)));
        }
    }
    pauses
}

impl Strategy for ClientPauses {
    fn share(&self) -> u32 {
        5
    }

    fn to_run(&self, basis: &Basis, _: &dyn Protocol, turn: Turn) -> PlannedRun {
        let mut run = basis.begin(&self.loads[(turn.in_cycle % 2) as usize], turn.seed, Size::Medium);
        // An early silence may be the wait for a lock, so the last ones come first.
        let pauses = self.pauses.iter().rev().cycle().skip((turn.number % self.pauses.len() as u64) as usize);
        let to_round = |(anchor, lasts): &(Anchor, Span)| {
            let line =
                Line::new(Cue::At(anchor.clone()), to_client_pause(&run.scenario), Target::Actor, *lasts);
            Round { rest: Rest::For(Span::ZERO), lines: vec![line] }
        };
        let rounds = pauses.take(PAUSE_COUNTS[1]).map(to_round).collect();
        let period = run.to_fault_period(0.8);
        run.scripts.push(Script { rounds, period, patience: run.time_limit, replicas: Vec::new() });
        run
    }
}
