//! Divides the rows of a diagram between the calls of a service and its other events.

use rumormill_diagram::packets::DrawRows;
use rumormill_diagram::selection::choice::candidates::find_candidates;
use rumormill_diagram::selection::choice::choose;
use rumormill_diagram::selection::choice::grouping::count_rows;
use rumormill_diagram::selection::choice::rules::propose;
use rumormill_diagram::selection::events::Events;
use rumormill_diagram::selection::events::requests::Role;
use rumormill_diagram::selection::ranking::Ranking;
use rumormill_diagram::selection::rows::Layout;
use rumormill_diagram::selection::{Focus, Timeline};

use super::beside_flows;
use super::flows::Flows;
use super::flows::steps::Steps;
use super::transfers::Transfers;

/// Number of rows that the diagram of a service may have, even if the caller offers fewer.
/// Two attempts at a transaction need about 30.
const SERVICE_ROWS: usize = 60;
/// Maximum number of rows that the packets of clients add to the diagram of any other system.
const MAX_CLIENT_ROWS: usize = 6;

/// Analyses the run once. `draw` gets `height` with the further room that calls need.
pub(super) fn select_with_calls(
    transfers: &Transfers,
    timeline: &Timeline,
    focus: &Focus,
    height: usize,
    draw: DrawRows<'_>,
) {
    let mut events = Events::new(timeline, focus);
    let ranking = Ranking::new(&events);
    let flows = Flows::new(transfers, &events);
    if flows.is_service {
        for index in flows.main_requests() {
            events.requests[index].role = events.requests[index].role.max(Role::Cited);
        }
    }

    let candidates = find_candidates(&events, &ranking);
    let proposals = propose(&events, &ranking, &candidates);

    let select = |max_rows: usize| {
        let max_rows = events.count_free_rows(max_rows);
        let reserved = (events.faults.len().min(beside_flows::MAX_FAULTS) + 2).min(max_rows / 3);
        let call_rows = if flows.is_service { max_rows - reserved } else { MAX_CLIENT_ROWS };
        let mut steps = Steps::choose(&flows, &events, call_rows);
        let places = steps.to_places();

        let proposals = beside_flows::adapt(&events, &proposals, &steps);
        let mut other_rows = max_rows.saturating_sub(steps.count_rows());
        if flows.is_service {
            other_rows += count_rows(&events, &places, &proposals.cited);
        }

        let chosen = choose(&events, &places, &proposals, other_rows);

        let layout = Layout::new(&events, &places, &chosen);
        steps.join_responses(&layout.list_positions());
        let format = layout.choose_format(&steps.list.iter().map(|step| step.at).collect::<Vec<_>>());
        layout.to_selection(&steps.to_rows(format), max_rows)
    };

    if flows.is_service {
        draw(&select, height.max(SERVICE_ROWS));
    } else {
        draw(&select, height.saturating_add(Steps::choose(&flows, &events, MAX_CLIENT_ROWS).list.len()));
    }
}
