//! The generator of `rand` belongs to the simulator's thread, which all hosts of a run share.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rand::Rng as _;
use rumormill_hosts::probes::run_calmly;
use tokio::time::sleep;

use crate::new_test;

/// Returns the numbers that one host draws, while another host draws so many before each of them.
fn draw_beside(other_count: usize) -> Vec<u64> {
    let numbers = Arc::new(Mutex::new(Vec::new()));
    let shared = Arc::clone(&numbers);
    let problem = run_calmly(new_test("random", move |sim| {
        let numbers = Arc::clone(&shared);
        sim.warmup(Duration::from_secs(1));
        sim.hosts("node", 2, async move |me| {
            for _ in 0..3 {
                if me == 0 {
                    sleep(Duration::from_millis(90)).await;
                    for _ in 0..other_count {
                        rand::rng().next_u64();
                    }
                } else {
                    sleep(Duration::from_millis(100)).await;
                    numbers.lock().expect("no host panics").push(rand::rng().next_u64());
                }
            }
            Ok(())
        });
    }));

    assert_eq!(problem, None);
    numbers.lock().expect("no host panics").clone()
}

#[test]
fn the_numbers_of_a_host_do_not_depend_on_what_another_has_drawn() {
    let numbers = draw_beside(0);
    assert_eq!(numbers.iter().collect::<BTreeSet<_>>().len(), 3);
    assert_eq!(draw_beside(5), numbers);
}
