//! What a Rust test prints when it fails, and whether its advice works.

use proptest::prelude::*;
use proptest::test_runner::{RngSeed, TestCaseResult, TestRunner};
use rumormill::cluster::Cluster;
use rumormill::explore::{Bounds, Kind, explore};
use rumormill::protocol::gossip::Gossip;
use rumormill::run::{assert_fixed, assert_seeds_pass, of};
use rumormill::strategy::{Storm, storms};
use rumormill::workload::Verdict;
use support::{catch_message, fixed_command, is_quick};

use super::*;

/// Returns the message with which `proptest!` would fail.
fn failure_of_property<const BUG: u8>(property: impl Fn(Storm) -> TestCaseResult) -> String {
    let config = ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    };
    TestRunner::new(config).run(&storms::<OrSet<BUG>>(STORM), property).unwrap_err().to_string()
}

fn passes(storm: Storm) -> TestCaseResult {
    prop_assert_eq!(storm.run().verdict, Verdict::Pass);
    Ok(())
}

pub(super) fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    text.split_once(start).and_then(|(_, rest)| rest.split_once(end)).expect(text).0
}

/// Returns the scenario in the printed test. Asserts that the saved file has it, too.
pub(super) fn printed_scenario(message: &str) -> String {
    let saved = std::fs::read_to_string(between(message, "  saved   ", "\n").trim_matches('\'')).unwrap();
    let printed = between(message, "(r#\"", "\"#)");
    assert!(printed.split_whitespace().eq(saved.split_whitespace()), "{message}");
    printed.to_owned()
}

#[test]
fn a_failing_property_prints_its_diagram_and_a_test_that_fails_until_the_fix() {
    let message = failure_of_property::<KEEPS_REMOVALS_TO_ITSELF>(passes);
    let explanation = between(&message, "a storm.\n\n", "\n  events");
    expect_test::expect![[r#"
        FAIL  the replicas do not converge: in the end n2 has [], but n0 has [7]. Nodes had `settle` (10 s) and another 120 s.

                    n0  n2
           0.000 s  ●   │  c0: update {Add {element 7}} → ok  ⇒ view gains 7, added gains [7, 163569]
                    ├──▶│  merge tags {added [[7, 163569]], removed []}
                    │   │    ⇒ view gains 7, added gains [7, 163569]
           0.001 s  │   ●  c2: update {Remove {element 7}} → ok  ⇒ view loses 7, removed gains [7, 163569]
                    │◀──┤  merge tags {added [[7, 163569]], removed [[7, 163569]]}
           2.000 s  ├──▶│  merge tags {added [[7, 163569]], removed []}  (x4, until 8.000 s)
                    │◀──┤  merge tags {added [[7, 163569]], removed [[7, 163569]]}  (x4, until 8.000 s)
                    ┆   ┆  8 s later
          10.000 s  ├──▶│  merge tags {added [[7, 163569]], removed []}  (keeps repeating)
                    │◀──┤  merge tags {added [[7, 163569]], removed [[7, 163569]]}  (keeps repeating)
          10.002 s  ●   │  c0: read → [7]
                    │   ●  c2: read → []  ✗
                    not shown: 10 timers
    "#]]
    .assert_eq(explanation);

    assert!(message.contains("rumormill::run::assert_fixed::<OrSet<1>>(r#"), "{message}");
    let scenario = printed_scenario(&message);
    assert!(
        catch_message(|| assert_fixed::<OrSet<KEEPS_REMOVALS_TO_ITSELF>>(&scenario)).starts_with(explanation)
    );

    // A fix must pass up to 1,000 variations, which is slow without the optimiser.
    if !is_quick() {
        assert_fixed::<OrSet<RIGHT>>(&scenario);
    }
}

#[test]
fn a_storm_that_only_the_property_fails_is_repeated_with_that_property() {
    let sends_little = |storm: Storm| {
        prop_assert!(storm.run().counters.sent < 40);
        Ok(())
    };
    let message = failure_of_property::<RIGHT>(sends_little);
    assert!(message.contains("compile_error!") && message.contains('▶'), "{message}");
    assert!(!message.contains("assert_fixed") && !message.contains("regress"), "{message}");
    assert!(sends_little(Storm::from_scenario::<OrSet<RIGHT>>(&printed_scenario(&message))).is_err());
}

#[test]
fn a_missed_bound_stays_in_the_printed_test() {
    let storm = STORM.replacen('{', r#"{ "expect": { "acknowledged": "<3" },"#, 1);
    let message = catch_message(|| assert_seeds_pass::<OrSet<RIGHT>>(&storm, 0..1));
    assert!(message.contains("FAIL  `acknowledged` is 3, which misses its bound"), "{message}");
    catch_message(|| assert_fixed::<OrSet<RIGHT>>(&printed_scenario(&message)));
}

/// The argument that tells a test that it has a process to itself. No test has this name.
const ALONE: &str = "alone-in-a-process";

/// Runs `test` in a process of its own, and returns what it wrote to stderr. Returns `None` in that process.
fn stderr_of(name: &str, test: impl FnOnce()) -> Option<String> {
    if std::env::args().any(|argument| argument == ALONE) {
        test();
        return None;
    }
    let name = format!("replicas::test_failures::{name}");
    let mut command = fixed_command(std::env::current_exe().unwrap());
    let output =
        command.args(["--exact", &name, ALONE, "--nocapture", "--include-ignored"]).output().unwrap();
    Some(String::from_utf8(output.stderr).unwrap())
}

#[test]
fn a_panic_of_a_node_is_printed_once() {
    let test = || eprintln!("{}", failure_of_property::<PANICS>(passes));
    let Some(stderr) = stderr_of("a_panic_of_a_node_is_printed_once", test) else { return };
    assert_eq!(stderr.matches("nothing is ever removed").count(), 1, "{stderr}");
    assert!(stderr.contains("\nFAIL  n") && stderr.contains(" panics  ✗"), "{stderr}");
    assert!(stderr.contains(" panicked at tests/suites/replicas.rs:"), "{stderr}");
    assert!(stderr.contains("nothing is ever removed, left: 1, right: 0.\n"), "{stderr}");
}

fn add_and_remove<const BUG: u8>() -> Cluster<OrSet<BUG>> {
    let mut cluster = Cluster::<OrSet<BUG>>::new(3).latency(ms(10)).start();
    for update in [Edit::Add { element: 1 }, Edit::Add { element: 2 }, Edit::Remove { element: 1 }] {
        cluster.call(0, Request::Update { update }).unwrap();
    }
    cluster.run_for(ms(100));
    cluster
}

#[test]
fn a_cluster_whose_node_panics_prints_a_shrunk_run() {
    let test = || _ = add_and_remove::<PANICS>();
    let Some(stderr) = stderr_of("a_cluster_whose_node_panics_prints_a_shrunk_run", test) else { return };
    let scenario = printed_scenario(&stderr);
    assert!(stderr.contains(" panics  ✗") && scenario.matches("\"request\"").count() == 2, "{stderr}");
    catch_message(|| assert_fixed::<OrSet<PANICS>>(&scenario));
    assert_fixed::<OrSet<RIGHT>>(&scenario);
}

#[test]
fn a_cluster_whose_test_fails_prints_the_run_so_far() {
    let test = || {
        let cluster = add_and_remove::<RIGHT>();
        assert!(cluster.node(1).0.added.is_empty());
    };
    let Some(stderr) = stderr_of("a_cluster_whose_test_fails_prints_the_run_so_far", test) else { return };
    assert!(stderr.contains("update {Remove {element 1}} → ok"), "{stderr}");
    assert!(!stderr.contains("read →") && !stderr.contains("assert_fixed"), "{stderr}");
}

#[test]
fn an_exploration_prints_a_test_that_fails_until_the_fix() {
    let scenario = add_and_remove::<SENDS_ONCE>().scenario();
    let bounds = Bounds::new(1, [Kind::Lose]);
    let results = explore(of::<OrSet<SENDS_ONCE>>(), &scenario, &bounds);
    let scenario = printed_scenario(&catch_message(|| results.assert_survived()));
    catch_message(|| assert_fixed::<OrSet<SENDS_ONCE>>(&scenario));
    assert_fixed::<OrSet<RIGHT>>(&scenario);
}

#[cfg(unix)]
#[test]
fn the_saved_file_fails_until_the_fix_and_the_trace_has_a_page() {
    let storm = include_str!("../../../scenarios/lossy-without-repair.json");
    let message = catch_message(|| assert_seeds_pass::<Gossip>(storm, 0..10));
    let path = between(&message, "  saved   ", "\n");
    let exit_code = |path: &std::ffi::OsStr| {
        fixed_command(support::program()).arg("regress").arg(path).output().unwrap().status.code()
    };
    assert_eq!(exit_code(path.trim_matches('\'').as_ref()), Some(1), "{message}");

    let view = between(&message, "trace   rumormill ", "\n");
    let output = support::Workspace::new().shell(&format!("$RUMORMILL {view}"));
    assert!(output.code == 0 && output.contains("FAIL"), "{output:?}");
    let folder = tempfile::tempdir().unwrap();
    let fixed = folder.path().join("fixed.json");
    let scenario = printed_scenario(&message);
    std::fs::write(&fixed, scenario.replace(r#""anti_entropy": null"#, r#""anti_entropy": "200ms""#))
        .unwrap();
    assert_eq!(exit_code(fixed.as_ref()), Some(0), "{message}");
}
