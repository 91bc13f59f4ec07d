//! The first test searches for bugs. The others test a single node, and control a cluster.

use my_node::{Config, MyNode};
use rumormill::cluster::{Cluster, ms};
use rumormill::fs;
use rumormill::prelude::*;
use rumormill::run::assert_all_fixed;
use rumormill::solo::Solo;
use rumormill::test::Fault;
use rumormill::workload::g_set::Request;

/// Makes many short runs on all cores, with random requests and faults, and with new seeds each time.
/// A run that fails is shrunk, and saved in node-failures/. Commit the file: this test begins with it.
#[test]
fn no_acknowledged_element_is_lost() {
    Test::<MyNode>::new("durable", |sim| {
        sim.nodes(1, Config { records_per_log: 8 }).with_faults([Fault::FailingDisk, Fault::FullDisk]);
        sim.workload();
    })
    .assert_pass_within(Budget::Seconds(12));
}

#[test]
fn a_snapshot_replaces_the_log() {
    let mut node = Solo::<MyNode>::new(Config { records_per_log: 2 }, NodeId(0), 1, 7);
    node.request(Request::Add { element: 1.into() });
    node.request(Request::Add { element: 2.into() });
    assert!(node.files().run(|| fs::read("log")).unwrap().is_empty());

    node.crash_and_restart();
    assert_eq!(node.node().elements.len(), 2);
}

/// If it fails, it prints a scenario that repeats the run.
#[test]
fn a_record_that_was_read_after_a_kill_survives_a_power_loss() {
    let mut cluster = Cluster::<MyNode>::new(1).sync_time(ms(10)).start();
    cluster.run_for(ms(100));
    cluster.send(0, Request::Add { element: 42.into() });
    cluster.run_for(ms(5));
    cluster.kill(0);
    cluster.restart(0);
    cluster.call(0, Request::Read).unwrap();

    cluster.crash(0);
    cluster.restart(0);
    assert!(cluster.node(0).elements.contains(&42.into()));
}

/// Repeats each failure that a hunt has saved in failures/. Commit the files.
#[test]
fn saved_failures_are_fixed() {
    assert_all_fixed::<MyNode>("failures");
}
