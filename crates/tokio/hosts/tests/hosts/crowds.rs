//! Runs with hundreds of open steps, and the sizes that a step draws.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::future::pending;
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rumormill_hosts::probes::find_problem;
use rumormill_hosts::{Budget, Fault, OrUnknown as _, Role, Sim, Test};
use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep;

use crate::excuses::{assert_passes_without_warning, report};
use crate::{SECOND, assert_says, new_test};

/// Adds a client that loses each request beyond this number of open ones.
fn add_limited_client(sim: &mut Sim, limit: u32) {
    sim.clients("app", 1, async |_| Ok(Rc::new(Cell::new(0)))).concurrent().step(
        "ask",
        async move |open, _| {
            if open.get() >= limit {
                pending::<()>().await;
            }
            open.update(|count| count + 1);
            sleep(SECOND / 100).await;
            open.update(|count| count - 1);
            Ok(())
        },
    );
}

#[test]
fn a_hang_at_a_usual_limit_is_found_in_the_first_case() {
    for limit in [32, 500] {
        let test = Test::new("limited", move |sim| add_limited_client(sim, limit));
        assert_says(find_problem(test, Budget::Cases(1)).as_deref(), &["`ask` on app0", "does not return"]);
    }
}

#[test]
fn a_pass_names_the_load_that_it_has_reached() {
    let note = report(new_test("unreached", |sim| add_limited_client(sim, 1_000)), 1);
    assert_says(Some(&note), &["passed"]);
    assert!(count_open_steps(&note) >= 600, "{note}");
}

/// Returns the number of open steps that the note of a pass names.
fn count_open_steps(note: &str) -> u32 {
    let rest = note.split_once("a host had at most ").map_or("", |(_, rest)| rest);
    rest.split(' ').next().and_then(|number| number.parse().ok()).unwrap_or(0)
}

/// Adds a client whose requests wait in one queue, and are served even if their step was cancelled.
fn add_queue(sim: &mut Sim, service_time: Duration) -> Role<'_, mpsc::UnboundedSender<oneshot::Sender<()>>> {
    let start = async move |_| {
        let (queue, mut requests) = mpsc::unbounded_channel::<oneshot::Sender<()>>();
        tokio::spawn(async move {
            while let Some(request) = requests.recv().await {
                sleep(service_time).await;
                _ = request.send(());
            }
        });
        Ok(queue)
    };
    sim.clients("app", 1, start).without_faults([Fault::Pause]).concurrent().step("ask", async |queue, _| {
        let (request, answer) = oneshot::channel();
        queue.send(request)?;
        answer.await.or_unknown()
    })
}

#[test]
fn hosts_get_the_time_to_work_off_a_crowd() {
    let waiting = new_test("backlog", |sim| _ = add_queue(sim, 3 * SECOND));
    let cancelled = new_test("cancelled-backlog", |sim| _ = add_queue(sim, SECOND / 2).timeout(20 * SECOND));
    for note in [report(waiting, 1), report(cancelled, 1)] {
        assert_passes_without_warning(&note);
        assert!(count_open_steps(&note) >= 600, "{note}");
    }
}

/// Adds a client with a register that loses each write beyond this number of open ones.
fn add_crowded_register(sim: &mut Sim, limit: u32) {
    sim.clients("app", 1, async |_| Ok(Rc::new((Cell::new(None), Cell::new(0)))))
        .concurrent()
        .step("set", async move |state, step| {
            let (cell, open) = &**state;
            let value = step.register("k").begin_write();
            let is_lost = open.replace(open.get() + 1) >= limit;
            sleep(Duration::from_millis(step.random_below(20))).await;
            cell.set(if is_lost { None } else { Some(value) });
            sleep(SECOND / 100).await;
            open.update(|count| count - 1);
            Ok(())
        })
        .step("get", async |state, step| {
            sleep(Duration::from_millis(step.random_below(20))).await;
            step.register("k").record_read(state.0.get());
            sleep(SECOND / 100).await;
            Ok(())
        });
}

#[test]
fn the_registers_of_a_crowd_are_judged() {
    let note = report(new_test("crowded-register", |sim| add_crowded_register(sim, 1_000)), 1);
    assert_passes_without_warning(&note);
    assert!(!note.contains("verdict"), "{note}");

    let broken = Test::new("lossy-register", |sim| add_crowded_register(sim, 32));
    assert_says(find_problem(broken, Budget::Cases(6)).as_deref(), &["\"k\""]);
}

#[test]
fn sizes_are_empty_small_and_at_both_sides_of_a_window() {
    let sizes = Arc::new(Mutex::new(BTreeSet::new()));
    let drawn = Arc::clone(&sizes);
    let test = Test::new("sizes", move |sim| {
        let drawn = Arc::clone(&drawn);
        sim.clients("app", 1, async |_| Ok(())).step("draw", async move |(), step| {
            drawn.lock().unwrap().extend((0..20).map(|_| step.random_size()));
            Ok(())
        });
    });
    assert_eq!(find_problem(test, Budget::Cases(1)), None);

    let sizes = sizes.lock().unwrap();
    assert!(sizes.is_superset(&[0, 1, 100, 65_535, 65_536, 65_537].into()));
    assert_eq!(sizes.last(), Some(&262_145));
}
