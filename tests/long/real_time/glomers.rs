//! The commands with which the examples solve Gossip Glomers, with less time, load and nodes.

use support::manual::read;
use support::skip_without;

use crate::commands::assert_test_passes;

/// Returns the options of each challenge on the page.
fn list_challenges() -> Vec<String> {
    let mut challenges = Vec::new();
    for line in read("examples/glomers/README.md").lines() {
        let Some(options) = line.trim().strip_prefix("rumormill test ") else { continue };
        if !options.contains("--bin examples/glomers/") || options.contains("--seeds") {
            continue;
        }

        let mut words: Vec<&str> = options.split(' ').collect();
        for index in 1..words.len() {
            words[index] = match (words[index - 1], words[index]) {
                ("--time-limit", _) => "3 --settle 3",
                ("--rate", "1000") => "100",
                ("--node-count", "25") => "9",
                (_, word) => word,
            };
        }

        challenges.push(words.join(" ").replace("--bin ", "--bin $REPOSITORY/"));
    }
    challenges
}

/// Makes a test for each command, in the order of the page.
macro_rules! challenges {
    ($($name:ident)*) => {
        const NAMES: &[&str] = &[$(stringify!($name)),*];

        $(#[test]
        fn $name() {
            assert_solved(stringify!($name));
        })*
    };
}

challenges! {
    echo unique_ids broadcast_3a broadcast_3b broadcast_3c broadcast_3d broadcast_3e counter kafka_5a kafka_5b
    transactions_6a transactions_6b transactions_6b_with_partitions transactions_6c
}

fn assert_solved(name: &str) {
    let challenges = list_challenges();
    assert_eq!(challenges.len(), NAMES.len(), "each command of the page needs a name");
    if !skip_without(&["python3"]) {
        assert_test_passes(&challenges[NAMES.iter().position(|other| *other == name).unwrap()]);
    }
}
