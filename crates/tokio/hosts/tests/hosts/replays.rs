//! The variable `RUMORMILL_REPLAY`, which repeats one saved failure of hosts.

use rumormill_hosts::{Budget, Sim, Test};

use crate::{assert_says, check, is_in_own_process, new_test, run_in_own_process};

fn add_failing_host(sim: &mut Sim) {
    sim.host("app", async || Ok(())).eventually(async |()| panic!("no luck"));
}

#[test]
fn a_report_has_the_line_that_repeats_its_run() {
    if is_in_own_process() {
        return Test::new("replayed", add_failing_host).assert_pass_within(Budget::Cases(1));
    }

    let message = check(new_test("replayed", add_failing_host), 1).unwrap();
    let row = message.lines().find_map(|line| line.strip_prefix("  debug   RUMORMILL_REPLAY="));
    let path = row
        .and_then(|row| row.strip_suffix(" cargo test --no-fail-fast"))
        .expect(&message)
        .trim_matches('\'');

    let name = "replays::a_report_has_the_line_that_repeats_its_run";
    let output = run_in_own_process(name, &[("RUMORMILL_REPLAY", &format!("{path}:1"))]);
    let report = String::from_utf8(output.stderr).unwrap();
    assert_says(Some(&report), &["before the event 1:", "no debugger", "no luck", "only the saved run"]);
}
