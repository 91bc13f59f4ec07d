//! The table of `bugs measure`, and its statistics.

use support::{CommandOutput, fixed_command};

#[path = "../../src/measure/rates.rs"]
mod rates;

use rates::{Sample, format_mean_ratio};

fn in_ten_seconds(finds: u64) -> Sample {
    Sample { finds, seconds: 10.0 }
}

/// The exact intervals of the counts 0 and 10 are 0 to 3.69, and 4.80 to 18.39.
#[test]
fn a_rate_has_the_interval_of_a_poisson_count() {
    assert_eq!(in_ten_seconds(0).format_rate(), "0 (0 to 0.37)");
    assert_eq!(in_ten_seconds(10).format_rate(), "1.0 (0.48 to 1.8)");
}

#[test]
fn a_gain_and_a_loss_by_the_same_factor_cancel_out() {
    let pairs = [(400, 100), (100, 400), (0, 0)].map(|(a, b)| (in_ten_seconds(a), in_ten_seconds(b)));
    assert_eq!(
        format_mean_ratio(pairs.into_iter()),
        "1.00 (0.86 to 1.17) in the geometric mean of 2 of the rows"
    );
}

#[test]
fn a_test_and_its_rivals_have_a_rate_for_a_frequent_bug() {
    let options = "measure VotesByLength --searches 1 --seconds 600".split(' ');
    let output =
        CommandOutput::new(fixed_command(env!("CARGO_BIN_EXE_bugs")).args(options).output().unwrap());
    assert!(output.stdout.contains("moonpool / harness: ") && !output.stdout.contains("| 0 ("), "{output:?}");
}
