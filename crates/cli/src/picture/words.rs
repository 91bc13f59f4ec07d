//! Texts for pages and charts: what the names of figures mean, and durations.

use std::borrow::Cow;

use rumormill_engine::sim::fault::{Fault, FaultKind};

pub(super) use crate::report::sentence::format_duration;

/// Describes a fault by its kind and its targets.
/// The text of a cut of clients is a sentence, and needs no kind.
pub(super) fn describe_fault(fault: &Fault) -> String {
    let text = rumormill_engine::watch::descriptions::fault_without_index(fault);
    match fault.fault {
        FaultKind::CutClients(_) => text.trim_start_matches(fault.fault.name()).trim_start().to_owned(),
        _ => text,
    }
}

/// Returns a description of a figure, or its name if there is no description.
pub(super) fn figure_label(figure: &str) -> Cow<'_, str> {
    if let Some(limit) = figure.strip_prefix("time_to_all_within_") {
        return format!("share of the values on all nodes within {limit}").into();
    }
    if let Some(limit) = figure.strip_prefix("all_know_within_") {
        return format!("share of the failures that all know within {limit}").into();
    }

    Cow::Borrowed(match figure {
        "msgs_per_value" => "messages per value",
        "msgs_per_op" => "messages per operation",
        "msgs_per_node_s" => "messages for each node and second",
        "bytes_per_value" => "bytes per value",
        "bytes_per_node_s" => "bytes for each node and second",
        "bytes_between_regions_s" => "bytes between regions, for each second",
        "time_to_all_p50" => "time until half of the values are on all nodes",
        "time_to_all_p95" => "time until 95 % of the values are on all nodes",
        "time_to_all_p99" => "time until 99 % of the values are on all nodes",
        "time_to_all_p999" => "time until 99.9 % of the values are on all nodes",
        "time_to_all_max" => "time until the slowest value is on all nodes",
        "stable_latency_p50" => "time until reads show a value for good, median",
        "stable_latency_p99" => "time until reads show a value for good, 99 % of the values",
        "stable_latency_max" => "time until reads show a value for good, at most",
        "availability" => "share of the operations that succeed",
        "false_alarms" => "live members removed by mistake",
        "false_alarms_of_healthy" => "healthy members removed by mistake",
        "first_suspicion_p50" => "time until a failure is suspected",
        "first_detection_p50" => "time until a failure is detected",
        "all_know_p50" => "time until all know of a failure, median",
        "all_know_max" => "time until all know of a failure, at most",
        "last_hop" => "hops until the last node",
        "rmr" => "redundant messages for each first delivery",
        "lost" => "lost values",
        other => other,
    })
}
