//! Faults of one kind that last as long as in `test`, so that retries run out.

use crate::base::time::Span;
use crate::campaign::plan::deal::{Size, Turn};
use crate::campaign::plan::planner::{Planner, TimedScenario};
use crate::campaign::plan::series::{list_lasting, take_in_turn};
use crate::campaign::plan::{Basis, PlannedRun};
use crate::campaign::strategy::{Offer, Refusal, Strategy, require};
use crate::run::Protocol;

/// The interval and the length of a run. They are the defaults of `test`.
const INTERVAL: Span = Span::from_secs(10);
const TIME_LIMIT: Span = Span::from_secs(60);

struct SlowFaults(TimedScenario);

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    require(
        !list_lasting(&planner.basis.kinds).is_empty(),
        Refusal::System("the hunt has no lasting faults"),
    )?;
    require(planner.time_limit < TIME_LIMIT, Refusal::System("the usual runs are as long"))?;
    planner.require_open_faults()?;
    planner.require_open_length()?;
    require(planner.given.faults.interval.is_none(), Refusal::Choice("the interval is given"))?;

    let mut settings = planner.given.clone();
    settings.faults.interval = Some(INTERVAL);
    let sparse_rate = (planner.rate * planner.time_limit.as_secs_f64() / TIME_LIMIT.as_secs_f64()).ceil();
    let timed = planner.load(settings, TIME_LIMIT, planner.given.load.rate.unwrap_or(sparse_rate))?;
    Ok(Box::new(SlowFaults(planner.with_few_clients(timed))))
}

impl Strategy for SlowFaults {
    fn share(&self) -> u32 {
        2
    }

    fn to_run(&self, basis: &Basis, protocol: &dyn Protocol, turn: Turn) -> PlannedRun {
        let kind = take_in_turn(&list_lasting(&basis.kinds), turn.number);
        basis.begin(&self.0, turn.seed, Size::Medium).with_one_kind(basis, protocol, kind)
    }
}
