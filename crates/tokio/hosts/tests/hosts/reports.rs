//! The message of a failure, its saved file, and the repetition of runs.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::UNIX_EPOCH;

use rumormill_hosts::probes::{self, digest_runs, run_calmly};
use rumormill_hosts::{Budget, Fault, NetworkFault, Test};
use tokio::net::{TcpListener, TcpStream};

use crate::store::{Bug, add_store};
use crate::{SECOND, assert_says, check, echo, is_in_own_process, new_test, run_in_own_process, run_on_host};

#[test]
fn a_failure_is_drawn_and_saved_and_fails_the_test_until_it_is_fixed() {
    let broken = new_test("saved", |sim| _ = add_store(sim, Bug::KeepsConnectionAfterTimeout));
    let message = check(broken.clone(), 30).unwrap();
    assert_says(
        Some(&message),
        &[
            "FAIL",
            " db ",
            "store.rs",
            "saved   ",
            "host-failures/saved/not-linearizable-",
            "run this test again",
        ],
    );
    for foreign in ["cargo run", "assert_fixed", "Machine", "`settle`", "nemesis", "read {}"] {
        assert!(!message.contains(foreign), "{message}");
    }

    assert_says(check(broken, 1).as_deref(), &["FAIL", "file    ", "host-failures/saved/not-linearizable-"]);
    assert_eq!(check(Test::new("saved", |sim| _ = add_store(sim, Bug::None)), 1), None);

    std::fs::write("host-failures/saved/other.json", "[]").unwrap();
    let message = check(Test::new("saved", |sim| _ = add_store(sim, Bug::None)), 1);
    assert_says(message.as_deref(), &["other.json cannot be read"]);
}

#[test]
fn a_saved_failure_does_not_bring_back_a_fault_that_the_test_has_ruled_out() {
    let message = check(new_test("ruled-out", |sim| _ = add_store(sim, Bug::NeverReconnects)), 30);
    assert_says(message.as_deref(), &["keeps failing at", "store.rs"]);

    let test = Test::new("ruled-out", |sim| {
        add_store(sim.without_faults([NetworkFault::Reset]), Bug::NeverReconnects);
    });
    assert_eq!(check(test, 1), None);
}

#[test]
fn ruling_out_a_fault_keeps_the_saved_failures_that_lack_it() {
    let message = check(new_test("kept-file", |sim| _ = add_store(sim, Bug::NeverReconnects)), 30);
    assert_says(message.as_deref(), &["keeps failing at"]);

    let test = Test::new("kept-file", |sim| {
        add_store(sim.without_faults([NetworkFault::Slow, NetworkFault::LongOutage]), Bug::NeverReconnects);
    });
    assert_says(check(test, 1).as_deref(), &["file    ", "host-failures/kept-file/no-recovery-"]);
}

#[test]
fn a_seed_has_one_digest_on_any_number_of_threads() {
    let test = Test::new("digests", |sim| _ = add_store(sim, Bug::None).with_faults([Fault::Kill]));
    let digests = digest_runs(test.clone(), 0..3, 1);
    assert_eq!(digests, digest_runs(test, 0..3, 3));
    assert_ne!(digests[0], digests[1]);
}

#[test]
fn runs_that_differ_are_refused_unless_the_test_allows_them() {
    let test = new_test("differ", |sim| {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let time = SECOND / 1_000 * COUNT.fetch_add(1, Ordering::Relaxed);
        sim.host("app", async || Ok(())).step("wait", async move |(), _| {
            tokio::time::sleep(time).await;
            Ok(())
        });
    });
    assert_says(check(test.clone(), 1).as_deref(), &["REFUSED", "differ", "a static"]);
    assert_eq!(check(test.allow_unrepeatable_runs(), 1), None);
}

#[test]
fn the_variable_of_proptest_seeds_a_test_that_has_no_seed() {
    if is_in_own_process() {
        let test =
            new_test("seeded", |sim| _ = sim.host("app", async || Ok(())).eventually(async |()| Ok(())));
        test.clone().assert_pass_within(Budget::Cases(1));
        test.seed(5).assert_pass_within(Budget::Cases(1));
        return;
    }

    let name = "reports::the_variable_of_proptest_seeds_a_test_that_has_no_seed";
    let output = run_in_own_process(name, &[("PROPTEST_RNG_SEED", "77")]);
    assert_says(str::from_utf8(&output.stderr).ok(), &["the seed 77 passed", "the seed 5 passed"]);
    let output = run_in_own_process(name, &[("PROPTEST_RNG_SEED", "many")]);
    assert_says(str::from_utf8(&output.stderr).ok(), &["PROPTEST_RNG_SEED is ignored", "the seed 5 passed"]);
}

#[test]
fn a_pass_counts_the_runs_of_all_stages() {
    // The two cases have three runs, because there is no fault to try. Four precede them, and one is
    // repeated.
    let test = new_test("counted", |sim| {
        sim.host("app", async || Ok(())).without_faults([Fault::Pause]).step("idle", async |(), _| Ok(()));
    });
    let note = probes::check(test.seed(1), Budget::Cases(2)).unwrap();
    assert_says(Some(&note), &["passed 8 runs"]);
}

#[test]
fn a_wrong_name_or_address_is_pointed_out() {
    let message = run_on_host(async || Ok(TcpStream::connect("ehco:7").await.map(drop)?));
    assert_says(message.as_deref(), &["reports.rs", "`ehco`, but no host has that name"]);

    let message = run_calmly(Test::new("hidden", |sim| {
        sim.host("db", async || Ok(TcpListener::bind("127.0.0.1:80").await?));
        sim.host("app", async || Ok(TcpStream::connect("db:80").await?.peek(&mut [0]).await?));
    }));
    assert_says(message.as_deref(), &["db listens on 127.0.0.1:80"]);
}

#[test]
fn clocks_begin_at_the_start_date_and_clients_after_the_warmup() {
    let test = Test::new("date", |sim| {
        let read_clock = async |_| Err::<(), _>(UNIX_EPOCH.elapsed()?.as_secs().into());
        sim.warmup(7 * SECOND).clients("app", 1, read_clock);
    });
    assert_says(run_calmly(test.start_date("1970-01-02")).as_deref(), &[": 86407"]);
}

#[test]
fn a_bad_name_of_a_host_is_rejected() {
    for (name, reason) in
        [("DB", "same address"), ("localhost", "reserved"), ("n1", "reserved"), ("a:1", "only letters")]
    {
        let test = Test::new("names", move |sim| {
            sim.host("db", echo);
            sim.host(name, echo);
        });
        assert_says(check(test, 1).as_deref(), &[name, reason]);
    }
}
