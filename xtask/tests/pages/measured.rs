//! Repeats rows of the page of published figures with fewer nodes or runs. If one fails, the page is older
//! than the program: `cargo xtask page overlays` and `cargo xtask page membership` measure the rows again.

use rumormill_protocols::heartbeat::Heartbeat;
use rumormill_protocols::plumtree::Plumtree;
use xtask::pages::membership::two_nodes;
use xtask::pages::overlays::failures;
use xtask::pages::seeded_runs::{mean, runs};

/// Returns the numbers at the beginning of the cells in the last table row that begins with `first`.
fn row(page: &str, first: &str) -> Vec<f64> {
    let begin = format!("| {first} |");
    let line = page.lines().rfind(|line| line.starts_with(&begin)).unwrap();
    let number = |cell: &str| cell.split_whitespace().next()?.parse().ok();
    line.split('|').filter_map(number).collect()
}

#[test]
fn coverage_after_random_failures_matches_the_docs() {
    let page = crate::find_published_section("overlays");
    for percent in [80, 95] {
        let [_, _, _, _, measured, ..] = row(page, &format!("{percent} %"))[..] else {
            panic!("the table has other columns")
        };

        let summaries = runs::<Plumtree>(3, |seed| failures::after_failures(600, percent, 40, seed));
        let reach = 100.0 * mean(&summaries, "reach");
        assert!(
            (reach - measured).abs() < 10.0,
            "{percent} % failed: {reach} %, and on the page {measured} %"
        );
    }
}

#[test]
fn accrual_detector_errors_and_latency_match_the_docs() {
    let page = crate::find_published_section("membership");
    let columns = |phi: &str| match row(page, phi)[..] {
        [_, _, wrong, noticed, _] => (wrong, noticed),
        ref other => panic!("the table has other columns: {other:?}"),
    };
    let wrong = columns("1").0;
    let healthy = runs::<Heartbeat>(40, |seed| two_nodes::two_nodes(1, 500, false, seed));
    let share = 100.0 * mean(&healthy, "false_alarms") / 1_000.0;
    assert!((0.5..2.0).contains(&(share / wrong)), "{share} % wrong, and on the page {wrong} %");

    let noticed = columns("8").1;
    let failing = runs::<Heartbeat>(40, |seed| two_nodes::two_nodes(8, 80, true, seed));
    let time = mean(&failing, "first_detection_max");
    assert!((time - noticed).abs() < 0.5, "noticed after {time} s, and on the page {noticed} s");
}
