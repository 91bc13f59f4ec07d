//! The determinism check for tests, and the message that explains a divergence.

use rumormill_diagram::transcript::{Transcript, Window};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::Observer;
use rumormill_engine::sim::observer::WithoutLogs;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::real_files::FileUse;
use rumormill_node::node::ambient::AmbientKind;

use crate::judging::Summary;
use crate::protocol::Protocol;
use crate::protocol::role_names::show_role_names;

mod stream_bytes;

use stream_bytes::StreamBytes;

/// Maximum number of reruns in search of the first diverging event.
const MAX_REPETITIONS: usize = 5;

const REAL_FILES: &str = "a handler reads and writes real files, which no simulated crash can lose and all runs \
    share. Set `FILES` in the node, and use `rumormill_node::fs` in place of `std::fs`. If the node only writes a \
    log there, `.once()` turns this check off";

/// How the second run of a scenario compares with the first.
#[derive(Debug)]
pub enum Repetition {
    /// They have the same events and the same bytes.
    Same,
    /// Their digests differ.
    OtherEvents,
    /// Only the bytes of streams or datagrams differ, which no digest has. This is the warning about that.
    OtherBytes(String),
}

/// Runs a scenario twice, and returns the summary of the first run.
pub fn repeat_run(protocol: &dyn Protocol, scenario: &Scenario) -> (Summary, Repetition) {
    let _quiet = QuietThread::begin();
    let _names = show_role_names(protocol, scenario);

    // Without an observer, a warm-up returns a run because it equals the one before, and so hides rare ones.
    let mut first_bytes = StreamBytes::default();
    let mut second_bytes = StreamBytes::default();
    let first = protocol.run(scenario, None, Some(&mut first_bytes));
    if first.digest != protocol.run(scenario, None, Some(&mut second_bytes)).digest {
        return (first, Repetition::OtherEvents);
    }

    let Some(difference) = first_bytes.describe_difference(&second_bytes) else {
        return (first, Repetition::Same);
    };
    let warning = format!(
        "two runs with one seed send other bytes: {difference}. Look for a static or a thread-local that changes, \
         because statics survive a restart here, so that a lost state goes unnoticed. Random keys of their own, \
         as in TLS, are harmless"
    );
    (first, Repetition::OtherBytes(warning))
}

/// Runs a scenario twice, and returns a warning if only their bytes differ. The error describes how their
/// events do, or says that the nodes keep data in real files.
pub fn check_scenario(
    protocol: &dyn Protocol,
    ambient: AmbientKind,
    scenario: &Scenario,
) -> Result<Option<String>, String> {
    let file_use = FileUse::measure();
    let (_, repetition) = repeat_run(protocol, scenario);
    if file_use.is_some_and(|earlier| earlier.has_stored_data()) {
        return Err(REAL_FILES.to_owned());
    }

    match repetition {
        Repetition::Same => Ok(None),
        Repetition::OtherBytes(warning) => Ok(Some(warning)),
        Repetition::OtherEvents => {
            let _quiet = QuietThread::begin();
            Err(describe_difference(ambient, &|observer| _ = protocol.run(scenario, None, Some(observer))))
        }
    }
}

/// Returns the message for a run whose digest has changed. Repeats the run to find an event that differs.
pub fn describe_difference(ambient: AmbientKind, run: &dyn Fn(&mut dyn Observer)) -> String {
    let difference = find_differing_event(run);
    let difference = difference.as_deref().unwrap_or("A second run had another digest.");
    let advice = advise_on_nondeterminism(ambient);
    format!("the run cannot be repeated. {difference}\n{advice} `.once()` turns this check off")
}

/// Returns sentences that say what to look for in a node in Rust whose runs differ.
pub fn advise_on_nondeterminism(ambient: AmbientKind) -> &'static str {
    match ambient {
        AmbientKind::Real => {
            "A handler depends on more than its state, its input and its context: look for `thread_rng`, the \
             order of a `HashMap`, the real clock, a static, or a memory address. If a dependency uses the \
             first three, add the package `rumormill-ambient`, and set `AMBIENT` in the node."
        }
        AmbientKind::Virtual => {
            "A handler depends on something that `AMBIENT` does not cover: look for a static that changes, as \
             in `Uuid::now_v7`, a generator with a seed of its own, as in fastrand, ahash, hashbrown and \
             `rand` before 0.8 or without its feature, such as `rand-0-9`, a `HashMap` in the settings, \
             another thread, or a memory address."
        }
    }
}

/// Repeats a run a few times, and returns both versions of the first event that differs.
/// Returns `None` if all repetitions are alike.
pub fn find_differing_event(run: &dyn Fn(&mut dyn Observer)) -> Option<String> {
    let first = transcribe(run);
    for _ in 0..MAX_REPETITIONS {
        let second = transcribe(run);
        for (index, (old, new)) in first.lines().zip(second.lines()).enumerate() {
            if old != new {
                return Some(format!("Event {} was:\n  {old}\nNow it is:\n  {new}", index + 1));
            }
        }
    }
    None
}

/// Returns a line for each event of a run, and a last one, so that a shorter run differs in some line.
fn transcribe(run: &dyn Fn(&mut dyn Observer)) -> String {
    let mut text = Vec::new();
    run(&mut WithoutLogs(Transcript::new(&mut text, Window::ALL)));
    String::from_utf8_lossy(&text).into_owned() + "the end of the run"
}
