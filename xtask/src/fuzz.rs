//! Feeds generated input to the program, and stops at the first panic or wrong output.
//! Each case comes from its own seed.

use std::process::ExitCode;
use std::time::{Duration, Instant};

mod connections;
mod hostile;
pub mod targets;

/// Runs the target with this name, from the seed `first` on, until `patience` has passed.
pub fn run(name: &str, patience: Duration, first: u64) -> ExitCode {
    let (_, target) =
        targets::ALL.iter().find(|(other, _)| *other == name).expect("clap has checked the name");
    let began = Instant::now();
    let mut seed = first;
    let mut taken = 0;
    while began.elapsed() < patience {
        match std::panic::catch_unwind(|| target(seed)) {
            Ok(well) => taken += u64::from(well == targets::Input::Taken),
            Err(_) => {
                println!(
                    "{name}: seed {seed} finds something; run it alone with `cargo xtask fuzz {name} 1 {seed}`"
                );
                return ExitCode::FAILURE;
            }
        }
        seed += 1;
    }

    println!(
        "{name}: {} cases in {} s, {taken} of them understood; nothing found",
        seed - first,
        patience.as_secs()
    );
    ExitCode::SUCCESS
}
