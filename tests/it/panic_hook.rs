//! The panic hook of a program that uses the library.
//! A process has one hook, so the test runs in a process of its own.

use std::panic::{catch_unwind, set_hook};
use std::sync::Mutex;

use rumormill::cluster::{Cluster, ms};
use rumormill::protocol::gossip::Gossip;
use rumormill_harness::panics::{QuietPanics, catch_node_panic};
use support::fixed_command;

fn drop_a_cluster() {
    Cluster::<Gossip>::new(2).start().run_for(ms(10));
}

#[test]
fn the_hook_of_the_user_stays() {
    // No test has this name. As an argument, it tells the test that it has the process to itself.
    const ALONE: &str = "alone-in-a-process";
    if std::env::args().any(|argument| argument == ALONE) {
        return print_panics_that_reach_the_hook();
    }

    let arguments = ["--exact", "panic_hook::the_hook_of_the_user_stays", ALONE, "--nocapture"];
    let output = fixed_command(std::env::current_exe().unwrap()).args(arguments).output().unwrap();
    let stdout = String::from_utf8_lossy(&output.stdout);
    let expected = r#"seen: ["after clusters", "outside a node", "without a guard"]"#;
    assert!(stdout.contains(expected), "{output:?}");
}

fn print_panics_that_reach_the_hook() {
    static SEEN: Mutex<Vec<&str>> = Mutex::new(Vec::new());
    set_hook(Box::new(|info| SEEN.lock().unwrap().extend(info.payload().downcast_ref::<&str>())));
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(drop_a_cluster);
        }
    });

    _ = catch_unwind(|| panic!("after clusters"));

    let first = QuietPanics::begin();
    let second = QuietPanics::begin();
    drop(first);
    drop_a_cluster();
    _ = catch_node_panic(|| panic!("in a node"));
    _ = std::thread::spawn(|| catch_node_panic(|| panic!("in a node on another thread"))).join();
    _ = catch_unwind(|| panic!("outside a node"));
    drop(second);
    _ = catch_node_panic(|| panic!("without a guard"));
    println!("seen: {:?}", SEEN.lock().unwrap());
}
