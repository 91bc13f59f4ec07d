//! The advice for a build without the flags, for a real server without files, and before an abort.

use rumormill_hosts::{Result, Test};
use tokio::sync::oneshot;

use crate::{SECOND, assert_says, check, is_in_own_process, new_test, run_in_own_process};

#[expect(dead_code, reason = "only Cargo calls its `main`")]
#[path = "../../build.rs"]
mod build;

#[test]
fn the_advice_names_the_flags_that_replace_ours() {
    let advice = build::advise_on_flags("-C\x1fforce-frame-pointers=yes");
    assert_says(Some(&advice), &["under `[target]`", "RUSTFLAGS", "only `-C force-frame-pointers=yes`"]);
    assert!(!build::advise_on_flags("").contains("This build has"));
}

#[test]
fn a_thread_without_files_is_told_how_a_server_gets_them() {
    let worker = || std::thread::spawn(|| rumormill_node::fs::read("log")).join();
    let panic = rumormill_node::fs::Root::in_memory().run(worker).unwrap_err();
    assert_says(panic.downcast_ref().map(String::as_str), &["workers of tokio", "`fs::Root::set_default`"]);
}

/// One task panics, and the destructor of another wakes two further ones.
async fn panic_among_linked_tasks() -> Result {
    // The order in which tokio drops tasks depends on their ids, so there are many such groups.
    for _ in 0..50 {
        let (first, first_end) = oneshot::channel::<()>();
        let (second, second_end) = oneshot::channel::<()>();
        tokio::spawn(async move {
            let _senders = (first, second);
            std::future::pending::<()>().await;
        });
        tokio::spawn(first_end);
        tokio::spawn(second_end);
    }

    tokio::spawn(async {
        tokio::time::sleep(SECOND).await;
        panic!("the cause");
    });
    std::future::pending().await
}

fn to_panicking_test(name: &str, allowed: &'static [&'static str]) -> Test {
    new_test(name, move |sim| {
        sim.host("app", panic_among_linked_tasks)
            .allow_panics(allowed)
            .eventually(async |(): &mut ()| Ok(()));
    })
}

#[test]
fn an_abort_after_the_panic_of_a_task_names_a_remedy_that_works() {
    if is_in_own_process() {
        check(to_panicking_test("linked-abort", &[]), 1);
        return;
    }

    let output =
        run_in_own_process("advice::an_abort_after_the_panic_of_a_task_names_a_remedy_that_works", &[]);
    assert!(!output.status.success());
    assert_says(str::from_utf8(&output.stderr).ok(), &["the cause", r#"`.allow_panics(&["none"])`"#]);

    let report = check(to_panicking_test("linked-remedy", &["none"]), 1);
    assert_says(report.as_deref(), &["FAIL", "the cause", "saved   "]);
}
