//! The law that a correct system which is ten times slower never fails by a default of ours.

use rumormill::rng::Key;
use support::{Workspace, assert_says, few_or_many};

use super::{FAULTS, LOADS, OWN_LOAD, run_with_kill, system};

const SLOW_BEHAVIOURS: &[&str] =
    &["slow-to-boot", "slow-to-start", "slow-to-answer", "slow-to-check", "lagging"];

/// Returns a system of the table that leaves all limits to rumormill.
fn slow_system(behaviour: &str, node_count: u32, load: &str) -> Option<Workspace> {
    let workspace = system(behaviour, "0 1 2", node_count, load)?;
    let file = workspace
        .read("rumormill.toml")
        .replace("settle = '1s'\npatience = '40s'\n", "")
        .replace("[env]", "[env]\nSLOWER = 10");
    workspace.write("rumormill.toml", file);
    Some(workspace)
}

#[test]
fn a_correct_system_that_is_ten_times_slower_does_not_fail() {
    let mut stream = Key::new(0, "slowness").stream();
    for behaviour in SLOW_BEHAVIOURS {
        let mut cells: Vec<_> = LOADS.iter().flat_map(|load| [1, 2, 3].map(|count| (*load, count))).collect();
        for _ in 0..few_or_many(2, cells.len() as u64) {
            let (load, node_count) = cells.swap_remove(stream.below(cells.len() as u64) as usize);
            let Some(workspace) = slow_system(behaviour, node_count, load) else { return };
            let output = workspace.shell(&format!("$RUMORMILL test {FAULTS} --seed {}", stream.below(1000)));
            // So short a load may have no request while a server is up.
            let has_no_write = output.code == 2 && output.contains("acknowledged");
            assert!(output.code == 0 || has_no_write, "{behaviour}, {node_count} nodes, {load}: {output:?}");
        }
    }
}

#[test]
fn a_slow_pass_says_how_long_the_system_needed() {
    for (behaviour, load, words) in [
        ("lagging", OWN_LOAD, "the check kept passed only after a wait: the system needed between 4"),
        (
            "lagging",
            "workload = 'g-set'",
            "the final reads were right only after a wait: the system needed between 4",
        ),
        ("slow-to-start", OWN_LOAD, "the system recovered slowly, and was seen to work 8"),
    ] {
        let Some(workspace) = slow_system(behaviour, 1, load) else { return };
        assert_says(&run_with_kill(&workspace, "2.5s", ""), 0, &[words]);
    }
}

#[test]
fn a_limit_that_the_user_has_set_holds_and_one_of_ours_is_named() {
    for (behaviour, key, words) in [
        ("lagging", "settle = '5s'", "has lost"),
        ("slow-to-boot", "patience = '30s'", "did not get ready within 30 s (`patience`)"),
        ("slow-to-answer", "patience = '30s'", "another 30 s to recover; `patience`"),
        ("slow-to-check", "patience = '30s'", "did not end within 30 s (`patience`)"),
    ] {
        let Some(workspace) = slow_system(behaviour, 1, OWN_LOAD) else { return };
        workspace.write("rumormill.toml", format!("{key}\n{}", workspace.read("rumormill.toml")));
        assert_says(&run_with_kill(&workspace, "2.5s", ""), 1, &[words]);
    }
}

#[test]
fn a_client_that_is_ten_times_slower_recovers() {
    let Some(workspace) = slow_system("healthy", 1, &format!("must_recover = true\n{OWN_LOAD}")) else {
        return;
    };
    for habit in ["backs-off", "sleeps"] {
        assert_says(&run_with_kill(&workspace, "1s", &format!("--env CLIENT={habit}")), 0, &["recovered"]);
    }
}
