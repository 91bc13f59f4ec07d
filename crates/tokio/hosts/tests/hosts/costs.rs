//! What runs cost in virtual time: a failed one ends at once, and those of busy hosts are short.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rumormill_hosts::probes::{self, run_calmly};
use rumormill_hosts::{Budget, Sim};
use tokio::time::sleep;

use crate::{assert_says, new_test};

/// Adds a host that counts its ticks in all runs.
fn add_ticker(sim: &mut Sim, interval: Duration, tick_count: &Arc<AtomicU64>) {
    let tick_count = Arc::clone(tick_count);
    sim.host::<()>("ticker", async move || {
        loop {
            sleep(interval).await;
            tick_count.fetch_add(1, Ordering::Relaxed);
        }
    });
}

#[test]
fn no_task_runs_after_a_step_has_failed() {
    let tick_count = Arc::new(AtomicU64::new(0));
    let shared = Arc::clone(&tick_count);
    let problem = run_calmly(new_test("early", move |sim| {
        add_ticker(sim, Duration::from_millis(100), &shared);
        sim.clients("app", 1, async |_| Ok(())).step("fail", async |(), _| Err("at once".into()));
    }));

    assert_says(problem.as_deref(), &["at once"]);
    assert!(tick_count.load(Ordering::Relaxed) < 20, "{tick_count:?}");
}

/// Returns the virtual seconds for which the host has run in all runs of a short test.
fn count_seconds(name: &str, interval: Duration) -> u64 {
    let tick_count = Arc::new(AtomicU64::new(0));
    let shared = Arc::clone(&tick_count);
    let test = new_test(name, move |sim| {
        add_ticker(sim, interval, &shared);
        sim.clients("app", 1, async |_| Ok(())).step("nothing", async |(), _| Ok(()));
    });

    probes::check(test.seed(1), Budget::Cases(1)).expect("the test passes");
    tick_count.load(Ordering::Relaxed) * interval.as_millis() as u64 / 1_000
}

#[test]
fn busy_hosts_spend_far_less_time_idle() {
    let busy = count_seconds("busy", Duration::from_millis(20));
    let quiet = count_seconds("quiet", Duration::from_millis(200));
    assert!(3 * busy < quiet, "{busy} s and {quiet} s");
}
