//! Compares the judge with the rules as they are written, on random histories of messages from n0 to n1.

use rumormill::id::ClientId;
use rumormill::rng::{Key, Stream};
use rumormill::time::Time;
use rumormill::workload::channel::{Channel, Config, Event, Message, Request, Response};
use rumormill::workload::{EntryOf, HistoryIndex, Outcome, Phase, Reason, RunContext, Verdict, Workload};
use rumormill::{Members, NodeId};

const MESSAGE_COUNT: u32 = 4;

type Sending = EntryOf<Channel>;
type Events = Vec<(Time, NodeId, Event)>;

/// Message i is sent at the time 100 i. Some requests overlap with the next one.
fn draw_sending(id: u32, rng: &mut Stream) -> Sending {
    let start = 100 * u64::from(id);
    let [invoked, completed] = [start, start + rng.pick_one(&[1, 1, 1, 101])]
        .map(|index| HistoryIndex { index, at: Time::from_nanos(index) });
    let outcome = match rng.below(20) {
        0 => Outcome::Fail(Reason::NoAnswer),
        1..4 => Outcome::Info(Reason::TimedOut),
        _ => Outcome::Ok(Response::SendOk),
    };

    let request = Request::Send { message: Message::new(id, 20) };
    Sending {
        client: ClientId(0),
        node: NodeId(0),
        request,
        phase: Phase::Storm,
        invoked,
        completed,
        outcome,
    }
}

fn draw_events(rng: &mut Stream) -> Events {
    let mut events = Vec::new();
    for id in 1..=MESSAGE_COUNT {
        for _ in 0..rng.pick_one(&[0, 1, 1, 1, 1, 1, 1, 2]) {
            let message = Message::new(id, if rng.below(60) == 0 { 21 } else { 20 });
            let at = 100 * u64::from(id) + rng.pick_one(&[10, 10, 10, 10, 120, 230]);
            let at = if rng.below(60) == 0 { 10 } else { at };
            events.push((Time::from_nanos(at), NodeId(1), Event::Received { message }));
        }
    }

    for (event, rarity) in [(Event::Disconnected, 3), (Event::Connected, 2), (Event::Corrupted, 30)] {
        if rng.below(rarity) == 0 {
            let node = if event == Event::Corrupted { NodeId(1) } else { NodeId(rng.below(2) as u32) };
            events.push((Time::from_nanos(100 * rng.below(7) + 50 + rarity), node, event));
        }
    }

    events.sort_by_key(|(at, ..)| *at);
    events
}

fn apply_rules(config: &Config, history: &[Sending], events: &Events) -> Verdict {
    // A connection is identified by the number of earlier disconnections.
    let connection_at = |time: Time| {
        let earlier = || events.iter().filter(|event| event.0 < time);
        let Some(end) = earlier().find(|event| event.2 == Event::Disconnected) else { return Some(false) };
        earlier()
            .any(|&(at, node, event)| event == Event::Connected && node == end.1 && at > end.0)
            .then_some(true)
    };

    let list_arrivals = |entry: &Sending| {
        let Request::Send { message } = entry.request;
        let own = connection_at(entry.invoked.at);
        let is_arrival = |(at, _, event): &(Time, NodeId, Event)| {
            *event == Event::Received { message } && own.is_some() && connection_at(*at) == own
        };
        (0..events.len()).filter(|position| is_arrival(&events[*position])).collect::<Vec<_>>()
    };

    let mut is_right =
        events.iter().filter(|event| connection_at(event.0).is_some()).all(|(at, _, event)| {
            let Event::Received { message } = *event else { return *event != Event::Corrupted };
            let mut possible = history.iter().filter(|entry| !matches!(entry.outcome, Outcome::Fail(_)));
            possible.any(|entry| entry.request == Request::Send { message } && entry.invoked.at <= *at)
        });

    for old in history {
        let arrivals = list_arrivals(old);
        is_right &= !config.unique || arrivals.len() <= 1;
        let connection = connection_at(old.invoked.at);
        if connection.is_none() || !matches!(old.outcome, Outcome::Ok(_)) {
            continue;
        }

        is_right &= !config.complete || !arrivals.is_empty() || connection != connection_at(Time::MAX);
        for new in history.iter().filter(|new| old.completed < new.invoked) {
            if let Some(later) =
                list_arrivals(new).first().filter(|_| connection_at(new.invoked.at) == connection)
            {
                is_right &=
                    !config.ordered || arrivals.first().map_or(!config.complete, |first| first < later);
            }
        }
    }

    match (is_right, history.iter().all(|entry| list_arrivals(entry).is_empty())) {
        (false, _) => Verdict::Fail,
        (true, true) => Verdict::Unknown,
        (true, false) => Verdict::Pass,
    }
}

#[test]
fn the_judge_follows_the_rules() {
    let members = Members::all(2);
    let mut counts = [0; 3];
    for seed in 0..4_000 {
        let rng = &mut Key::new(seed, "channel").stream();
        let mut config = Config::default();
        [config.complete, config.ordered, config.unique] = [1, 2, 4].map(|bit| seed & bit == 0);
        let history: Vec<_> = (1..=MESSAGE_COUNT).map(|id| draw_sending(id, rng)).collect();
        let events = draw_events(rng);
        let verdict = Channel::judge_by(&config, &history, &events, &RunContext::new(&members)).strict;
        assert_eq!(verdict, apply_rules(&config, &history, &events), "seed {seed}: {history:?} {events:?}");
        counts[verdict as usize] += 1;
    }

    assert!(counts.iter().all(|count| *count > 50), "{counts:?}");
}
