//! The examples of etcd, SQLite, the shop, the orders and the notes: each passes as it is, and fails with an
//! unsafe setting or a bug. A server that does not start would fail, too, but then the first run does.

use support::{TRACING, assert_says, skip_without};

use crate::commands::run_on_examples;

/// Asserts that a test passes with the first further options, and fails with the second.
fn assert_setting_decides(tools: &[&str], options: &str, safe: &str, risky: &str) {
    if skip_without(&[&["python3", TRACING], tools].concat()) {
        return;
    }
    let test = format!("test {options} --start-date 2030-01-01");
    assert_says(&run_on_examples(&format!("{test} {safe}")), 0, &[]);
    assert_says(&run_on_examples(&format!("{test} --seeds 0..20 --fail-fast --jobs 1 {risky}")), 1, &[]);
}

#[test]
fn etcd_is_linearizable_unless_its_reads_are_serializable() {
    let options = "-w lin-kv --server $REPOSITORY/examples/servers/etcd/server.sh --ready 'etcdctl endpoint health' \
        --client $REPOSITORY/examples/servers/etcd/client.py \
        --time-limit 4 --settle 0 --rate 20 --nemesis partition --nemesis-interval 1";
    assert_setting_decides(&["etcd", "etcdctl"], options, "--seeds 0..2", "-- serializable");
}

#[test]
fn sqlite_keeps_its_commits_unless_it_syncs_less() {
    let options = "-w g-set --client $REPOSITORY/examples/servers/sqlite/client.py \
        --time-limit 3 --settle 1 --nemesis crash --nemesis-interval 0.5";
    assert_setting_decides(&[], options, "--seeds 0..4", "-- synchronous=FULL");
}

/// Asserts that a scenario of a system in examples/systems passes, and fails with a bug.
fn assert_bug_decides(tools: &[&str], system: &str, scenario: &str, bug: &str) {
    if skip_without(&[&["python3", TRACING], tools].concat()) {
        return;
    }
    let folder = format!("$REPOSITORY/examples/systems/{system}");
    let run = format!("run {folder}/{scenario}.json --system {folder}/rumormill.toml");
    assert_says(&run_on_examples(&run), 0, &[]);
    assert_says(&run_on_examples(&format!("{run} --env BUG={bug}")), 1, &[]);
}

#[test]
fn the_shop_charges_twice_only_with_its_bug() {
    assert_bug_decides(&["psql", "redis-server", "gunicorn"], "shop", "double-charge", "retry");
}

#[test]
fn an_order_is_lost_only_with_its_bug() {
    assert_bug_decides(&["psql", "gunicorn", "/usr/sbin/nginx"], "orders", "lost-order", "claim");
}

#[test]
fn a_note_is_lost_only_with_its_bug() {
    assert_bug_decides(&[], "notes", "restart", "trash");
}
