//! The fault `one_client`.

use super::{SET, assert_says, read_saved, run, run_faults, system};

#[test]
fn only_one_client_waits_for_the_end_of_its_pause_or_cut() {
    let Some(workspace) = system(&format!("{SET}count = 3\nrate = 30")) else { return };
    for keys in [r#""client": 2"#, r#""nth": 3"#, r#""cut": "responses""#] {
        let fault = format!(
            r#"{{"at": "0.5s", "for": "1s", "fault": {{"one_client": {{"nodes": ["set"], {keys}}}}}}}"#
        );
        workspace.write("one.json", format!(r#"{{"name": "one", "faults": [{fault}]}}"#));

        let output = run(&workspace, "run one.json --log-stderr --log-net-send");
        assert_says(&output, 0, &[]);

        let is_late_in_fault =
            |line: &&str| (1..=4).any(|tenth| line.trim_start().starts_with(&format!("1.{tenth}")));
        let mut silent = vec!["c0", "c1", "c2"];
        silent.retain(|client| {
            !output.stderr.lines().filter(is_late_in_fault).any(|line| line.contains(&format!("{client}: ")))
        });

        assert_eq!(silent.len(), 1, "{keys}: {}", output.stderr);
        assert_says(&output, 0, &[&format!("the client {} is", silent[0])]);
        assert!(silent == ["c2"] || !keys.contains("client"), "{silent:?}");
    }
}

#[test]
fn a_fault_of_clients_that_do_not_exist_is_an_error() {
    let Some(workspace) = system(SET) else { return };
    for (fault, words) in [
        (r#""one_client": {"nodes": ["set"], "client": 99}"#, "there is no client c99"),
        (r#""one_client": {"nodes": ["idle"]}"#, "no client talks to idle"),
        (r#""clock_step": {"nodes": ["idle"], "on": "clients", "by": "1h"}"#, "of the role set"),
    ] {
        assert_says(
            &run_faults(&workspace, &format!(r#"{{"at": "1s", "fault": {{{fault}}}}}"#)),
            65,
            &[words],
        );
    }
}

#[test]
fn the_http_client_of_the_first_system_can_be_paused() {
    let Some(workspace) = system("") else { return };
    workspace.shell("rm rumormill.toml && \"$RUMORMILL\" new --system");
    let test = "test --time-limit 2 --rate 30 --nemesis one-client --nemesis-interval 0.2 --log-stderr";
    assert_says(&run(&workspace, test), 0, &["rumormill: the client c", "is paused"]);
}

#[test]
fn each_strategy_pauses_a_client_within_its_lease_and_one_pause_remains_after_shrinking() {
    let clients = "
        [roles.disk]
        [logs]
        never = ['lease is over']
        [clients]
        requests = 'yes {} | head -8 #'
        run = '''while read -r _; do
            start=$(date +%s%3N); sleep 0.1
            test $(date +%s%3N) -gt $((start + 250)) && echo lease is over >&2; echo {}
        done'''";

    let Some(workspace) = system(clients) else { return };
    assert_says(&run(&workspace, "test"), 0, &[]);
    for strategy in ["swarm", "reactive"] {
        let test = format!("test --nemesis one-client,{strategy} --nemesis-interval 0.5 --seeds 0..60");
        let output = run(&workspace, &format!("{test} --fail-fast --shrink"));
        assert_says(&output, 1, &["a pause of one client"]);
        assert_eq!(read_saved(&workspace, &output)["faults"].as_array().unwrap().len(), 1, "{output:?}");
    }
}
