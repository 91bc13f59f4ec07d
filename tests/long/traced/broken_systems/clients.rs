//! Client processes that do not recover from their first error, and those that only take their time.

use support::assert_says;

use super::{OWN_LOAD, is_clean_pass, run_with_kill, system};

#[test]
fn a_stuck_client_is_named_and_fails_the_run_if_it_must_recover() {
    for (key, code) in [("", 0), ("must_recover = true", 1)] {
        for (load, at) in [(OWN_LOAD, "1s"), ("workload = 'g-set'", "2.5s")] {
            let Some(workspace) = system("healthy", "", 1, &format!("{key}\n{load}")) else { return };
            for bug in ["errors", "refuses", "hangs"] {
                let output = run_with_kill(&workspace, at, &format!("--env CLIENT={bug} --verbose"));
                assert_says(&output, code, &["client c", "did not recover", "but a new process succeeded"]);
            }
        }
    }
}

#[test]
fn a_client_may_recover_slowly_or_exit() {
    let Some(workspace) = system("healthy", "", 1, &format!("must_recover = true\n{OWN_LOAD}")) else {
        return;
    };
    let output = run_with_kill(&workspace, "1s", "");
    assert!(is_clean_pass(&output), "{output:?}");
    for habit in ["backs-off", "sleeps", "exits"] {
        assert_says(&run_with_kill(&workspace, "1s", &format!("--env CLIENT={habit}")), 0, &["recovered"]);
    }
}

#[test]
fn a_client_that_must_recover_must_send_each_type_again() {
    let Some(workspace) = system("healthy", "", 1, &format!("must_recover = true\n{OWN_LOAD}")) else {
        return;
    };
    let output = run_with_kill(&workspace, "1s", "--env CLIENT=refuses-writes");
    assert_says(&output, 1, &["did not recover", "error 11"]);
}
