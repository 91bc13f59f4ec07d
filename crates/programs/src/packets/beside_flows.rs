//! Adapts what the rules propose to a diagram that follows requests through a service.
//!
//! The calls tell most of the story there. So other messages, the writes of a database and the lines of an
//! access log would only be noise.

use rumormill_diagram::selection::choice::call_rows::CLIENT_LANE;
use rumormill_diagram::selection::choice::candidates::{Candidate, Subject};
use rumormill_diagram::selection::choice::rules::Proposals;
use rumormill_diagram::selection::events::Events;
use rumormill_diagram::selection::events::contrast::FEW;
use rumormill_diagram::selection::events::identifiers::find_values;
use rumormill_diagram::selection::events::indices::RequestId;
use rumormill_diagram::selection::events::requests::Role;
use rumormill_diagram::selection::timeline::{Life, Note};
use rumormill_diagram::selection::wording::labels::Content;
use rumormill_diagram::selection::wording::log_lines::{is_about_access, is_noise, is_of_client};
use rumormill_node::base::hash::IndexSet;

use super::flows::steps::Steps;
use crate::packets::connections::is_tcp_segment;

/// Maximum number of faults, and of the rows that are neither faults nor calls.
pub(super) const MAX_FAULTS: usize = 8;
const MAX_NOTES: usize = 6;
/// In a run with at most this many faults, each of them probably matters.
const FEW_FAULTS: usize = 5;

pub(super) fn adapt<'a>(events: &Events<'_>, proposals: &Proposals<'a>, steps: &Steps<'_>) -> Proposals<'a> {
    let is_required = |candidate: &&Candidate| match candidate.subject {
        Subject::Request(index) => {
            steps.requests.contains(&index) || events.requests[index].role >= Role::Cited
        }
        _ => false,
    };

    if steps.list.is_empty() {
        return proposals.clone();
    }

    let nearest = proposals.rest.iter().copied();
    let cited = nearest.clone().filter(is_required).collect();
    let splits = nearest.clone().filter(|candidate| is_split_of_step(events, candidate, steps)).take(FEW);
    if !steps.flows.is_service {
        let mut proposals = Proposals { cited, flood: Vec::new(), ..proposals.clone() };
        // What a server stores for a retry follows no event of the request, so no rule ties it to that.
        let stored = nearest.filter(|candidate| {
            matches!(candidate.subject, Subject::Note(node, Note::File { .. }, _) if steps.is_serving(node, events.entries[candidate.position].at))
        });
        proposals.stages[0].splice(..0, splits.chain(stored.take(FEW)));

        for stage in &mut proposals.stages {
            stage.retain(|candidate| {
                !matches!(candidate.subject, Subject::Note(_, Note::Log, _))
                    || !is_about_access(&events.entries[candidate.position].body)
            });
        }

        return proposals;
    }

    let proposed = proposals.stages.iter().flatten().copied();

    let fatal_line = nearest.clone().filter(|candidate| events.fatal_line == Some(candidate.position));
    let with_id = nearest.filter(|candidate| {
        list_named(events, candidate).iter().any(|request| steps.requests.contains(request))
    });

    let mut templates = IndexSet::default();
    let notes = with_id.chain(proposed).filter(|candidate| {
        adds_to_calls(events, candidate, steps)
            && templates.insert((candidate.nodes[0], events.texts.at(candidate.position).template))
    });
    let notes = fatal_line.chain(splits).chain(notes);
    let stages = [Vec::new(), Vec::new(), notes.take(MAX_NOTES).collect()];
    Proposals {
        cited,
        faults: list_faults(events, proposals, steps),
        absence: Vec::new(),
        stages,
        rest: Vec::new(),
        flood: Vec::new(),
    }
}

/// Returns the faults that have hit the shown calls, or all if there are few, and what the rules show
/// together with faults.
fn list_faults<'a>(events: &Events<'_>, proposals: &Proposals<'a>, steps: &Steps<'_>) -> Vec<&'a Candidate> {
    let is_fault = |candidate: &&Candidate| match candidate.subject {
        Subject::Life(_, life) => {
            !matches!(life, Life::Starts | Life::Restarts | Life::Resumes | Life::LosesWrites)
        }
        _ => matches!(candidate.subject, Subject::FaultBegins(_) | Subject::Deviation),
    };

    let all = proposals.rest.iter().copied().filter(is_fault);
    let mut faults = steps.find_faults(&proposals.rest);
    faults.truncate(MAX_FAULTS);
    if faults.is_empty() || all.clone().count() <= FEW_FAULTS {
        faults.extend(all.take(FEW_FAULTS));
    }

    let place = |candidate: &'a Candidate| (&candidate.nodes, events.entries[candidate.position].at);
    let places: IndexSet<_> = faults.iter().copied().map(place).collect();
    let losses = proposals
        .rest
        .iter()
        .copied()
        .filter(|candidate| matches!(candidate.subject, Subject::Life(_, Life::LosesWrites)));
    faults.extend(losses.filter(|loss| places.contains(&place(loss))));
    faults.extend(
        proposals
            .faults
            .iter()
            .copied()
            .filter(|candidate| !is_fault(candidate) && !matches!(candidate.subject, Subject::Life(..))),
    );
    faults
}

/// Returns whether a candidate is the place at which a shown message was cut.
fn is_split_of_step(events: &Events<'_>, candidate: &Candidate, steps: &Steps<'_>) -> bool {
    let Subject::Note(node, Note::Split, _) = candidate.subject else { return false };
    let entry = &events.entries[candidate.position];
    steps.has_arrival(if is_of_client(&entry.body) { CLIENT_LANE } else { node }, entry.at)
}

/// Returns the requests whose ids a log line has.
fn list_named(events: &Events<'_>, candidate: &Candidate) -> Vec<RequestId> {
    let Subject::Note(_, Note::Log, _) = candidate.subject else { return Vec::new() };
    let values = find_values(&events.texts.at(candidate.position).label.head);
    values.filter_map(|value| events.request_ids.get(value).copied()).collect()
}

fn adds_to_calls(events: &Events<'_>, candidate: &Candidate, steps: &Steps<'_>) -> bool {
    let entry = &events.entries[candidate.position];
    match candidate.subject {
        Subject::Note(_, Note::Log, series)
            if series.count > 1 && candidate.position < steps.list[0].place =>
        {
            false
        }
        Subject::Note(node, Note::Log, _) => {
            let named = list_named(events, candidate);
            let is_foreign =
                !named.is_empty() && !named.iter().any(|request| steps.requests.contains(request));
            let repeats_call = is_about_access(&entry.body)
                || steps.has_sql_error(node, entry.at)
                || (is_of_client(&entry.body) && !steps.replaced.is_empty());
            !is_foreign && !repeats_call && !is_noise(&entry.body)
        }
        Subject::Note(node, Note::File { fails, reads, .. }, _) => {
            fails || reads || events.lives.is_lost_later(node, candidate.position)
        }
        Subject::Note(_, note, _) => matches!(note, Note::Stalls(_) | Note::Waits),
        Subject::Messages(_) => {
            (!is_tcp_segment(&entry.body) || steps.flows.serials.contains(&entry.serial))
                && events.has_mention(candidate.position)
                && events.texts.at(candidate.position).content != Content::Opaque
        }
        _ => false,
    }
}
