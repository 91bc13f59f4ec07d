//! The explanation of values that are lost because nodes forward them only once, to random peers.

use support::{CommandOutput, TRACING, Workspace, assert_says, skip_without};

/// Tests tests/fixtures/gossiper.py with these options and flags. Returns `None` if this machine cannot.
fn test(options: &str, flags: &str) -> Option<CommandOutput> {
    let workspace = Workspace::with_quick_json("node.py", include_str!("../../fixtures/gossiper.py"));
    let command = format!(
        "\"$RUMORMILL\" test -w broadcast --virtual --time-limit 10 --settle 1 {options} --bin python3 -- -S node.py {flags}"
    );
    (!skip_without(&["python3", TRACING])).then(|| workspace.shell(&command))
}

/// Asserts that the number of lost values is within four standard deviations of this share.
#[track_caller]
fn assert_loses(output: &CommandOutput, share: f64) {
    let words: Vec<&str> = output.stdout.lines().nth(1).unwrap().split_whitespace().collect();
    let [lost, total] = [words[0], words[2]].map(|word| word.parse::<f64>().unwrap());
    assert!((lost - share * total).abs() < 4.0 * (total * share * (1.0 - share)).sqrt(), "{}", output.stdout);
    assert!(output.stdout.lines().count() <= 35, "{}", output.stdout);
}

#[test]
fn a_correct_node_is_told_the_share_that_it_must_lose_although_it_acknowledges_values() {
    let Some(output) = test("--rate 40", "acks") else { return };
    assert_says(
        &output,
        1,
        &["once, to 2 random peers. With 5 nodes, 7.41 % of", "cure repairs", "a fanout of 3"],
    );
    assert!(!output.contains("mistake"), "{output:?}");
    assert_loses(&output, 0.0741);
}

#[test]
fn a_node_that_sends_values_back_is_told_so() {
    let Some(output) = test("--rate 40", "back") else { return };
    assert_says(
        &output,
        1,
        &["25 % of the values", "forwards send a value back", "7.41 % are lost", "a fanout of 4"],
    );
    assert_loses(&output, 0.25);
}

#[test]
fn the_share_is_that_of_the_topology_if_nodes_draw_among_their_neighbours() {
    let Some(output) = test("--rate 20 --node-count 9 --topology grid", "neighbours back") else { return };
    assert_says(&output, 1, &["to 2 random neighbours. With 9 nodes, about 45 % of"]);
    assert_loses(&output, 0.45);
}

#[test]
fn nothing_is_said_about_nodes_that_choose_in_another_way_or_about_lost_messages() {
    for (options, flags) in [
        ("", "fixed"),
        ("--node-count 7", "twice"),
        ("--node-count 9", "path"),
        ("--nemesis partition --nemesis-interval 2", ""),
    ] {
        let Some(output) = test(options, flags) else { return };
        assert!(
            output.code == 1 && output.contains("value lost") && !output.contains("by chance"),
            "{flags}: {output:?}"
        );
    }
}
