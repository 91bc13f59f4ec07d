//! xtask/results/broadcast.csv has every experiment, and the table and the plot of its page agree with
//! it.
//!
//! A few of its runs are repeated, those of one line exactly. `cargo xtask page frontier` repeats them all.

use rumormill_engine::sim::network::Profile;
use xtask::pages::frontier::cells::{Network, SIZES};
use xtask::pages::frontier::records::{Experiment, Record, from_csv, number, to_csv};
use xtask::pages::frontier::{measure, plot, table};

const PAGE: &str = include_str!("../../results/broadcast.md");
const CSV: &str = include_str!("../../results/broadcast.csv");

fn committed_records() -> Vec<Record> {
    from_csv(&Experiment::all(&SIZES), CSV)
}

/// Returns the committed record of a row for 25 nodes.
fn record(name: &str, profile: Profile, network: Network) -> Record {
    let is_wanted = |it: Experiment| {
        (it.size.nodes, it.profile, it.network) == (25, profile, network) && it.row.name() == name
    };
    committed_records().into_iter().find(|record| is_wanted(record.experiment)).unwrap()
}

#[test]
fn the_file_has_exactly_the_experiments_of_the_generator() {
    assert_eq!(to_csv(&committed_records()), CSV);
}

#[test]
fn the_page_matches_the_file() {
    assert_eq!(table::fill(PAGE, &committed_records()), PAGE);
    let words = PAGE.replace(',', "").split_whitespace().collect::<Vec<_>>().join(" ");
    for size in SIZES {
        let method = format!("{} seeds at {} nodes", size.seeds, size.nodes);
        assert!(words.contains(&method), "the page does not say: {method}");
    }
}

#[test]
fn the_plot_matches_the_file() {
    expect_test::expect_file!["../../../docs/images/broadcast.svg"]
        .assert_eq(&plot::svg(&committed_records()));
}

#[test]
fn a_few_runs_are_within_the_ranges_of_the_file() {
    for (name, profile, network, seed) in [
        ("relay, 440 ms", Profile::Maelstrom, Network::Whole, 3),
        ("relay, 1700 ms", Profile::Ideal, Network::Cut, 4),
        ("flood on a star, 380 ms", Profile::Ideal, Network::Whole, 5),
        ("gossip, fanout 2", Profile::Maelstrom, Network::Cut, 6),
    ] {
        let record = record(name, profile, network);
        let outcome = record.experiment.run(seed);
        for (spread, figure) in [
            (record.msgs_per_op, outcome.msgs_per_op),
            (record.median_ms, outcome.median),
            (record.slowest_ms, outcome.most),
        ] {
            let rounded: f64 = number(figure).parse().unwrap();
            assert!((spread.min..=spread.max).contains(&rounded), "{name}: {rounded} is not in {spread}");
        }

        assert!(outcome.is_valid && outcome.is_strict, "{name}, seed {seed}: {outcome:?}");
        assert_eq!(outcome.load.is_some(), record.load.is_some(), "{name}");
        if let Some((ours, mean)) = outcome.load.zip(record.load) {
            for (ours, mean) in [
                (ours.bytes_per_op, mean.bytes_per_op),
                (ours.busiest_messages, mean.busiest_messages),
                (ours.busiest_bytes, mean.busiest_bytes),
                (ours.mean_messages, mean.mean_messages),
            ] {
                assert!(
                    (ours / mean - 1.0).abs() < 0.1,
                    "{name}: {ours}, and the mean of all seeds is {mean}"
                );
            }
        }
    }
}

#[test]
fn one_line_is_reproduced_exactly() {
    let record = record("relay, 440 ms", Profile::Maelstrom, Network::Cut);
    assert_eq!(to_csv(&[measure(record.experiment)]), to_csv(&[record]), "run `cargo xtask page frontier`");
}
