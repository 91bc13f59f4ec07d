//! Warns of a pass that has tried little, and says what makes a slow test faster.
//! It counts faults and steps, because one run may have a hundred times as many as another.

use rumormill_engine::IS_OPTIMISED;
use rumormill_engine::run::testing::strategy::test_search::TestSearch;
use rumormill_harness::allowance::Allowance;
use rumormill_harness::thread_pool::lock;
use rumormill_node::base::text::format_thousands;

use super::scenarios::to_plan;
use crate::simulation::session::Session;

/// A pass with fewer faults or fewer steps warns of low coverage, if its test has any.
/// The three shallow bugs of `benches/trials/hosts-raft` need up to half as many on average.
const ENOUGH_FAULTS: u64 = 5_000;
const ENOUGH_STEPS: u64 = 10_000;

/// Returns the lines of the warning, if it is due. Each begins with a line break.
pub(super) fn warn_of_low_coverage(session: &Session, search: &TestSearch, allowance: Allowance) -> String {
    let mut lacks = Vec::new();
    let fault_count = search.count_faults();
    if fault_count < ENOUGH_FAULTS && to_plan(session).usual.nemesis.is_some() {
        lacks.push(describe_lack(fault_count, ENOUGH_FAULTS, "faults"));
    }
    let step_count = lock(&session.findings.counts).count_steps();
    if step_count < ENOUGH_STEPS && session.outline.has_steps() {
        lacks.push(describe_lack(step_count, ENOUGH_STEPS, "steps"));
    }
    if lacks.is_empty() {
        return String::new();
    }

    let mut text = format!(
        "\nwarning: low coverage: the test has tried only {}. Raise the budget",
        lacks.join(", and ")
    );
    // A budget of cases makes the same runs however fast they are.
    if allowance.is_timed() {
        text += &describe_slowness(session);
    }
    text
}

fn describe_lack(count: u64, enough: u64, plural: &str) -> String {
    format!(
        "{} of the {} {plural} that a pass should have",
        format_thousands(count),
        format_thousands(enough)
    )
}

/// Returns the rows that say where the time goes, and what this build lacks. Each begins with a line break.
pub(super) fn describe_slowness(session: &Session) -> String {
    let time_use = lock(&session.time_use).describe(&session.outline);
    let rows = [("time", time_use.as_deref()), ("faster", advise_on_build())];
    rows.into_iter().filter_map(|(label, text)| Some(format!("\n  {label:<6}  {}", text?))).collect()
}

/// Returns the next step towards a faster build, unless this one is fully optimised.
fn advise_on_build() -> Option<&'static str> {
    if option_env!("HOSTS_UNOPTIMISED").is_some() {
        Some(
            "this build is not optimised. The lines for `[profile.dev]` in rumormill's \
             docs/guides/hosts.md#set-it-up make a test many times as fast",
        )
    } else if !IS_OPTIMISED {
        Some("`cargo test --release` also optimises the simulator")
    } else {
        None
    }
}
