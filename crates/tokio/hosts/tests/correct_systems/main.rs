//! Thirty small systems that are correct under their faults, so that each failure is a false alarm.
//!
//! They were written from the guide alone, as a new user would write them. They know nothing about how the
//! search works, or how it judges a run.

#![cfg(can_simulate)]

mod clusters;
mod deadlines;
mod idle_timeouts;
mod leases;
mod pools;
mod retries;
mod stores;
mod table;
mod wire;
mod workers;

use rumormill_hosts::{Budget, Sim, Test, probes};

/// Asserts that a system passes with each seed, and without a warning about its behaviour.
fn assert_passes(name: &str, describe: fn(&mut Sim), seed_count: u64) {
    let mut alarms = Vec::new();
    for seed in 1..=seed_count {
        _ = std::fs::remove_dir_all(format!("host-failures/{name}"));
        match probes::check(Test::new(name, describe).seed(seed), Budget::Cases(5)) {
            Ok(note) if !note.lines().any(is_warning_about_behaviour) => {}
            Ok(note) => alarms.push(note),
            Err(report) => alarms.push(report.to_string()),
        }
    }
    assert!(alarms.is_empty(), "{} of {seed_count} seeds:\n{}", alarms.len(), alarms.join("\n"));
}

fn is_warning_about_behaviour(line: &str) -> bool {
    line.starts_with("warning") && !line.contains("low coverage")
}

#[test]
fn a_pool_a_store_and_a_gateway_pass_with_one_seed() {
    assert_passes("sampled-pool", pools::semaphore_pool, 1);
    assert_passes("sampled-store", stores::copied_log, 1);
    assert_passes("sampled-gateway", clusters::supervised_gateway, 1);
}

macro_rules! test_systems {
    ($($module:ident :: $system:ident),* $(,)?) => {$(
        #[test]
        #[ignore = "slow without the optimiser"]
        fn $system() {
            assert_passes(stringify!($system), $module::$system, test_size::few_or_many(1, 20));
        }
    )*};
}

test_systems! {
    deadlines::tight_deadline,
    deadlines::caller_deadline,
    deadlines::long_deadline,
    deadlines::skipped_late_replies,
    idle_timeouts::idle_close_with_retry,
    idle_timeouts::idle_close_with_reconnect,
    idle_timeouts::request_limit,
    idle_timeouts::maximum_age,
    idle_timeouts::heartbeats,
    pools::semaphore_pool,
    pools::checked_pool,
    pools::pipelined_connection,
    retries::rate_limiter,
    retries::exponential_backoff,
    retries::circuit_breaker,
    retries::udp_retry,
    workers::slow_worker,
    workers::visibility_timeout,
    workers::outbox,
    leases::exclusive_lease,
    leases::fenced_lock,
    leases::read_lease,
    stores::write_ahead_log,
    stores::renamed_snapshot,
    stores::copied_log,
    clusters::tcp_proxy,
    clusters::expiring_cache,
    clusters::supervised_gateway,
    clusters::gossip_counter,
    clusters::primary_with_backup,
}
