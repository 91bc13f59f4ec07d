//! Turns the options of a hunt of nodes in Rust into scenarios, for the plan that it shares with property
//! tests.
//!
//! Besides walks, such a hunt uses the strategies "failovers", "lasting outages" and "nemesis".

use std::sync::Arc;

use rumormill_engine::sim::fault::NemesisKind;
use rumormill_search::plan::loads::find_size_path;
use rumormill_search::plan::mix::Strategy;
use rumormill_search::plan::omissions::Omission;
use rumormill_search::plan::{Case, Plan, Scenarios};
use rumormill_search::walks::OpenSettings;

use crate::campaign::save::has_key;
use crate::campaign::settings::{NodeKind, kinds};
use crate::campaign::strategy_parts::PlannedRun;
use crate::campaign::strategy_parts::planner::{Planner, TimedScenario};
use crate::campaign::strategy_parts::strategy::{Refusal, require};
use crate::results::hunt_result::NotTried;

/// The kinds that can take a node or its links away for minutes.
const OUTAGE_KINDS: [NemesisKind; 4] =
    [NemesisKind::Partition, NemesisKind::Crash, NemesisKind::Kill, NemesisKind::Pause];

/// Returns the shared plan, or the reason why the hunt has no walks.
pub(super) fn offer(planner: &Planner<'_>) -> Result<Plan<'static>, Refusal> {
    let given = &planner.given;
    require(matches!(given.nodes, NodeKind::Rust), Refusal::System("the nodes are programs"))?;
    planner.require_scripts()?;

    let no_long_outages = explain_no_long_outages(planner);
    if let Some(reason) = no_long_outages {
        let has_other_kinds = planner.basis.kinds.iter().any(|kind| *kind != NemesisKind::LongOutage);
        require(has_other_kinds, Refusal::Choice(reason))?;
    }

    // The scenarios have long outages unless there is a reason against them.
    let to_scenario = |timed: &TimedScenario| {
        let mut scenario = timed.scenario.clone();
        if let Some(nemesis) = &mut scenario.nemesis {
            nemesis.kinds.retain(|kind| *kind != NemesisKind::LongOutage);
            if no_long_outages.is_none() {
                nemesis.kinds.push(NemesisKind::LongOutage);
            }
        }
        scenario
    };

    let usual = to_scenario(&planner.load_with_steps(given.clone(), planner.time_limit, planner.rate)?);
    let variants = planner.basis.variants.iter().map(to_scenario).collect();
    let scenarios = Scenarios::of_workload(usual, variants, find_open_settings(planner));

    let plan = Plan::from_scenarios(planner.hunt.subject.protocol, scenarios);
    match plan.explain_absence(Strategy::Walks) {
        Some(reason) => Err(Refusal::Choice(reason)),
        None => Ok(plan),
    }
}

/// Returns the settings that neither the options nor the scenario file choose.
fn find_open_settings(planner: &Planner<'_>) -> OpenSettings {
    let given = &planner.given;
    let has_open_size = given.transactions.key_count.is_none()
        && find_size_path(&given.workload).is_some_and(|path| {
            !given.replaces(&path) && !given.scenario_file.as_ref().is_some_and(|file| has_key(file, &path))
        });

    OpenSettings {
        rate: given.load.rate.is_none(),
        time_limit: planner.require_open_length().is_ok(),
        interval: given.faults.interval.is_none(),
        delay: given.faults.delay.is_none(),
        size: has_open_size,
    }
}

/// Returns `None` if the user has named long outages, or has left both the kinds and the length open.
fn explain_no_long_outages(planner: &Planner<'_>) -> Option<&'static str> {
    let faults = &planner.given.faults;
    let has_outages = OUTAGE_KINDS.iter().any(|kind| planner.basis.kinds.contains(kind));
    let has_open_kinds = faults.has_all || planner.hunt.named_kinds.iter().all(kinds::is_strategy);
    if faults.excluded.contains(&NemesisKind::LongOutage)
        || (!has_outages && OUTAGE_KINDS.iter().any(|kind| faults.excluded.contains(kind)))
    {
        Some("excluded")
    } else if planner.is_named(NemesisKind::LongOutage) {
        planner.given.explain_bounds()
    } else if has_open_kinds && has_outages {
        planner.given.explain_fixed_length()
    } else {
        Some("add it to the kinds")
    }
}

/// Returns what the plan leaves out, in terms of the hunt's options.
pub(super) fn list_untried(planner: &Planner<'_>, plan: &Plan<'_>) -> Vec<NotTried> {
    let mut entries = Vec::new();
    if let Some(why) = explain_no_long_outages(planner) {
        entries.push(NotTried::new(kinds::name_of(NemesisKind::LongOutage), why));
    }

    for omission in plan.list_omissions(&[]) {
        let why = match omission {
            // A hunt names all missing kinds, even before it has a plan.
            Omission::Kinds(_) => continue,
            Omission::Floods => planner.given.explain_fixed_length().unwrap_or(omission.explain()),
            Omission::RandomFaults | Omission::Walks(_) | Omission::Late(_) | Omission::ManyKeys => {
                omission.explain()
            }
        };
        entries.push(NotTried::new(&omission.name(), why));
    }
    entries
}

pub(super) fn to_run(case: Case) -> PlannedRun {
    let remedy = "write \"tolerates\": 1 in the scenario, or add --set tolerates=1";
    PlannedRun {
        strategy: case.strategy.name(),
        scripts: case.scripts,
        drawn_count: case.drawn_count,
        walk_count: case.walk_count,
        forgiven: case.forgiven,
        failing_walk: case.failing_walk.map(Arc::new),
        warning: case.standstill.map(|standstill| standstill.to_warning(remedy)),
        ..PlannedRun::new(case.scenario, NodeKind::Rust)
    }
}
