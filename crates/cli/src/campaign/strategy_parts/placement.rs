//! Chooses the times of the requests of a run.
//! The requests themselves, their order and their clients stay those of the load.

use rumormill_engine::base::json_type::read_type_of_json;
use rumormill_engine::scenario::{ExplicitOperation, Scenario};
use rumormill_engine::sim::script::look::{ListedLoad, ListedRequest};
use rumormill_engine::workload::ReadOrWrite;
use rumormill_node::base::hash::stable_hash;
use rumormill_node::rng::{Key, Stream};
use rumormill_node::time::{Span, Time};
use rumormill_search::Protocol;

use super::Basis;

/// The longest time from a request to the fault that should interrupt it.
/// It is halved up to four times, because most requests are quicker.
const MAX_LEAD: Span = Span::from_millis(32);

/// Lists the requests of the load in a scenario.
/// One without any stays as it is, so that its run reports why the load has failed.
fn write_out(protocol: &dyn Protocol, scenario: &mut Scenario) {
    let calm = Scenario { nemesis: None, ..scenario.clone() };
    let resolved = protocol.resolve(&calm).unwrap_or(calm);
    let operations = protocol.drawn(&resolved).operations;
    if !operations.is_empty() {
        *scenario = Scenario { operations: Some(operations), nemesis: scenario.nemesis.take(), ..resolved };
    }
}

/// Lists the requests of a scenario, and returns them in the form in which looks can send them early.
/// `None` if they must keep their times.
pub(in crate::campaign) fn list_load(
    basis: &Basis,
    protocol: &dyn Protocol,
    scenario: &mut Scenario,
) -> Option<ListedLoad> {
    let order = basis.request_order?;
    write_out(protocol, scenario);
    let to_request = |operation: &ExplicitOperation| {
        let is_read = basis.reads.contains(&read_type_of_json(&operation.request.0));
        ListedRequest {
            at: operation.at,
            client: operation.client,
            node: operation.node,
            effect: if is_read { ReadOrWrite::Reads } else { ReadOrWrite::Changes },
            keys: protocol.keys_of(operation).iter().map(stable_hash).collect(),
        }
    };

    Some(ListedLoad::new(scenario.operations.as_ref()?.iter().map(to_request).collect(), order))
}

/// Moves up to half of the requests to where they tell most: just before a listed fault, and just after it.
/// None stays after `load_end`.
pub(in crate::campaign) fn place_around_faults(
    protocol: &dyn Protocol,
    scenario: &mut Scenario,
    time_limit: Span,
    load_end: Time,
) {
    let with_ranges = scenario.clone();
    write_out(protocol, scenario);
    let Some(operations) = &mut scenario.operations else { return };
    let start = Time::ZERO + scenario.warmup;
    let stream = &mut Key::new(scenario.seed, "around").stream();

    let mut near_faults = Vec::new();
    for fault in &scenario.faults {
        let (begin, end) = fault.period(start + time_limit);
        near_faults.push(Time::from_nanos(begin.as_nanos().saturating_sub(draw_lead(stream).as_nanos())));
        near_faults.push(end + draw_lead(stream));
    }

    near_faults.retain(|time| (start..load_end).contains(time));
    stream.shuffle(&mut near_faults);
    near_faults.truncate(operations.len() / 2);

    // The others are spread evenly, and begin at once, so that the first fault finds something to lose.
    let count = (operations.len() - near_faults.len()) as u64;
    let gap_nanos = (load_end.since(start).as_nanos() / count.max(1)).max(1);
    let mut times: Vec<_> = (0..count)
        .map(|index| start + Span::from_nanos(index * gap_nanos + stream.below(gap_nanos)))
        .collect();
    with_ranges.gather_batches(times.iter_mut());

    times.extend(near_faults);
    times.sort_unstable();
    for (operation, time) in operations.iter_mut().zip(times) {
        operation.at = time;
    }
}

fn draw_lead(stream: &mut Stream) -> Span {
    let longest = MAX_LEAD.as_nanos() >> stream.below(5);
    Span::from_nanos(1 + stream.below(longest))
}
