//! Compares a saved run with what its test has and allows today. This module runs nothing.

use crate::testing::strategy::test_search::Retest;
use rumormill_engine::sim::fault::FaultKind;
use rumormill_node::time::Span;
use serde_json::{Value, json};

use crate::fault::FaultSet as _;
use crate::outline::Outline;
use crate::plan::END_OF_RUN;
use crate::{Fault, NetworkFault};

/// Maximum length of a fault that is no long outage.
const LONGEST_SHORT_OUTAGE: Span = Span::from_secs(30);

/// Returns why the steps of a saved run no longer fit its test, if so.
pub fn find_changed_steps(outline: &Outline, file: &Value) -> Option<String> {
    for operation in file["operations"].as_array()? {
        let step = &operation["request"]["type"];
        if step != END_OF_RUN && !has_step(outline, step) {
            return Some(format!("the test no longer has the step {step}"));
        }
    }
    None
}

/// Returns the result for a saved run that its test no longer allows, because it begins too early or needs a
/// fault of the network.
pub fn judge_forbidden_run(outline: &Outline, file: &Value) -> Option<Retest> {
    let warmup = serde_json::from_value(file["warmup"].clone()).unwrap_or(Span::ZERO);
    if warmup < outline.warmup.into() {
        return Some(Retest::Untested("the test has a longer warmup now, so remove the file".to_owned()));
    }

    let fault = find_forbidden_fault(outline, file)?;
    let is_ruled_out = fault != NetworkFault::SilentDrop;
    Some(to_missing_fault(&format!("NetworkFault::{fault:?}"), is_ruled_out))
}

/// Returns the result for a saved run that passes, but has a fault which no role allows any more.
pub fn judge_forbidden_fault(outline: &Outline, kind: &FaultKind) -> Retest {
    to_missing_fault(kind.name(), has_ruled_out(outline, kind))
}

/// Returns a fault of the network that a saved run needs, and that its test no longer allows.
fn find_forbidden_fault(outline: &Outline, file: &Value) -> Option<NetworkFault> {
    let allowed_then = find_settings(file)["network_faults"].as_array()?;
    NetworkFault::ALL.into_iter().find(|fault| {
        allowed_then.contains(&json!(fault.as_kind()))
            && !outline.faults.contains(fault)
            && needs_fault(file, *fault, outline)
    })
}

/// Returns the result for a file whose fault the test no longer allows. With `without_faults`, the test says
/// that such a run is harmless. A fault that is merely missing from `with_faults` may be an oversight.
fn to_missing_fault(name: &str, is_ruled_out: bool) -> Retest {
    let reason = format!("the test no longer allows its fault `{name}`");
    if is_ruled_out { Retest::Untested(reason + ", so remove the file") } else { Retest::Outdated(reason) }
}

/// Returns whether a role has ruled out a fault that it would have by default.
fn has_ruled_out(outline: &Outline, kind: &FaultKind) -> bool {
    let fault = match kind {
        FaultKind::Pause(_) => Fault::Pause,
        FaultKind::Kill(_) => Fault::Kill,
        FaultKind::Crash(_) => Fault::Crash,
        FaultKind::Skew(_) => Fault::ClockSkew,
        _ => return false,
    };
    outline.roles.iter().any(|role| role.ruled_out_faults.contains(&fault))
}

/// Returns whether some role of the test has a step with this name.
fn has_step(outline: &Outline, step: &Value) -> bool {
    outline.roles.iter().any(|role| role.steps.keys().any(|name| step == name))
}

/// Returns whether a saved run has something that only a fault of this kind could cause in the test.
fn needs_fault(file: &Value, kind: NetworkFault, outline: &Outline) -> bool {
    match kind {
        NetworkFault::Partition => {
            has_fault(file, &["/partition", "/cut", "/hold"]) || has_forbidden_delay(file, outline)
        }
        NetworkFault::LongOutage => has_long_outage(file),
        NetworkFault::Flaky => {
            has_fault(file, &["/link/loss", "/link/duplicate"]) || has_deviation(file, &["lose", "duplicate"])
        }
        NetworkFault::Slow => has_fault(file, &["/link/latency"]) || has_forbidden_delay(file, outline),
        NetworkFault::Reset => has_fault(file, &["/reset"]),
        NetworkFault::Split => {
            has_fault(file, &["/split"]) || has_rare_path(file, &["small buffers", "split segments"])
        }
        NetworkFault::SilentDrop => has_fault(file, &["/silent_drop"]),
        // Other faults cause it, and the retest shows what they do without it.
        NetworkFault::LostReset => false,
    }
}

/// Returns whether a fault of a saved run has a value at one of these JSON pointers.
fn has_fault(file: &Value, pointers: &[&str]) -> bool {
    let is_named = |fault: &Value| pointers.iter().any(|pointer| fault["fault"].pointer(pointer).is_some());
    list_entries(file, "faults").iter().any(is_named)
}

/// Returns whether a fault of a saved run lasts longer than [`LONGEST_SHORT_OUTAGE`].
fn has_long_outage(file: &Value) -> bool {
    let to_length = |fault: &Value| serde_json::from_value::<Span>(fault["for"].clone()).ok();
    list_entries(file, "faults").iter().filter_map(to_length).any(|length| length > LONGEST_SHORT_OUTAGE)
}

/// Returns whether a saved run delays a packet, although the test allows neither fault that makes one late.
fn has_forbidden_delay(file: &Value, outline: &Outline) -> bool {
    has_deviation(file, &["delay"])
        && !outline.faults.contains(&NetworkFault::Partition)
        && !outline.faults.contains(&NetworkFault::Slow)
}

/// Returns whether a saved run has a deviation of one of these kinds.
fn has_deviation(file: &Value, kinds: &[&str]) -> bool {
    let is_named = |deviation: &Value| kinds.iter().any(|kind| !deviation[kind].is_null());
    list_entries(file, "deviations").iter().any(is_named)
}

/// Returns whether a saved run has a setting for one of these rare paths.
fn has_rare_path(file: &Value, names: &[&str]) -> bool {
    names.iter().any(|name| !find_settings(file)["@rare_paths"][name].is_null())
}

/// Returns the list that a saved run has under this key. A missing one is empty.
fn list_entries<'a>(file: &'a Value, key: &str) -> &'a [Value] {
    file[key].as_array().map_or(&[], Vec::as_slice)
}

/// Returns the settings of a saved run's protocol, which is the only entry of its key.
fn find_settings(file: &Value) -> &Value {
    file["protocol"].as_object().and_then(|protocol| protocol.values().next()).unwrap_or(&Value::Null)
}
