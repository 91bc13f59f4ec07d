//! Compares the judge with the rules as they are written, on random histories.

use rumormill::id::ClientId;
use rumormill::rng::{Key, Stream};
use rumormill::time::Time;
use rumormill::workload::replicated_log::{Event, ReplicatedLog, Request, Response};
use rumormill::workload::{EntryOf, HistoryIndex, Outcome, Phase, Reason, RunContext, Verdict, Workload};
use rumormill::{Members, NodeId};

/// Proposal v is sent at the time 10 v, and belongs at the index v.
const VALUE_COUNT: u64 = 3;

type Events = Vec<(Time, NodeId, Event)>;

fn draw_index(value: u64, rng: &mut Stream) -> u64 {
    if rng.below(25) == 0 { 1 + rng.below(VALUE_COUNT + 1) } else { value }
}

fn draw_history(rng: &mut Stream) -> Vec<EntryOf<ReplicatedLog>> {
    let to_entry = |value: u64| {
        let [invoked, completed] = [0, 1]
            .map(|step| HistoryIndex { index: 2 * value + step, at: Time::from_nanos(10 * value + step) });
        let outcome = match rng.below(20) {
            0 => Outcome::Fail(Reason::NoAnswer),
            1..8 => Outcome::Info(Reason::TimedOut),
            _ => Outcome::Ok(Response::ProposeOk { index: draw_index(value, rng) }),
        };

        let phase = if value == VALUE_COUNT { Phase::Final } else { Phase::Storm };
        let request = Request::Propose { value };
        EntryOf::<ReplicatedLog> {
            client: ClientId(0),
            node: NodeId(0),
            request,
            phase,
            invoked,
            completed,
            outcome,
        }
    };
    (1..=VALUE_COUNT).map(to_entry).collect()
}

fn draw_events(rng: &mut Stream) -> Events {
    let mut events = Vec::new();
    for value in 1..=VALUE_COUNT {
        for node in [0, 1].map(NodeId) {
            let index = draw_index(value, rng);
            let event = match rng.below(40) {
                0..3 => continue,
                3..6 => Event::Restored { index },
                6 => Event::Committed { index, value: None },
                7 => Event::Committed { index, value: Some(value + 1) },
                _ => Event::Committed { index, value: Some(value) },
            };

            events.push((Time::from_nanos(10 * value + 5), node, event));
        }
    }
    events
}

fn apply_rules(history: &[EntryOf<ReplicatedLog>], events: &Events) -> Verdict {
    let mut claims = Vec::new();
    let mut last_index = 0;
    for entry in history {
        if let (Request::Propose { value }, Outcome::Ok(Response::ProposeOk { index })) =
            (entry.request, &entry.outcome)
        {
            claims.push((entry.completed.at, *index, Some(value)));
            last_index = if entry.phase == Phase::Final { *index } else { 0 };
        }
    }

    let has_acknowledged = !claims.is_empty();
    for (at, _, event) in events {
        if let Event::Committed { index, value } = *event {
            claims.push((*at, index, value));
        }
    }

    let is_proposed = |at, value| {
        let mut possible = history.iter().filter(|entry| !matches!(entry.outcome, Outcome::Fail(_)));
        possible.any(|entry| entry.request == Request::Propose { value } && entry.invoked.at <= at)
    };

    let has_index = |node, wanted| {
        events.iter().filter(|event| event.1 == NodeId(node)).any(|(.., event)| match *event {
            Event::Committed { index, .. } => index == wanted,
            Event::Restored { index } => index >= wanted,
            _ => false,
        })
    };

    let is_right = claims.iter().all(|&(at, index, value)| {
        let is_everywhere = index > last_index || (has_index(0, index) && has_index(1, index));
        claims.iter().all(|other| other.1 != index || other.2 == value)
            && value.is_none_or(|value| is_proposed(at, value) && is_everywhere)
    });

    match (is_right, has_acknowledged) {
        (false, _) => Verdict::Fail,
        (true, false) => Verdict::Unknown,
        (true, true) => Verdict::Pass,
    }
}

#[test]
fn the_judge_follows_the_rules() {
    let members = Members::all(2);
    let mut counts = [0; 3];
    for seed in 0..3_000 {
        let rng = &mut Key::new(seed, "log").stream();
        let history = draw_history(rng);
        let events = draw_events(rng);
        let verdict = ReplicatedLog::judge(&history, &events, &RunContext::new(&members)).strict;
        assert_eq!(verdict, apply_rules(&history, &events), "seed {seed}: {history:?} {events:?}");
        counts[verdict as usize] += 1;
    }

    assert!(counts.iter().all(|count| *count > 50), "{counts:?}");
}
