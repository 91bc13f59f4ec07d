//! The steps of made-up events.

use serde::Serialize;

use super::log::StepLog;
use super::*;
use crate::base::id::NodeSet;
use crate::sim::Envelope;

pub(in crate::sim) const DB: NodeId = NodeId(0);
pub(in crate::sim) const APPS: [NodeId; 2] = [NodeId(1), NodeId(2)];

/// A payload of which only the type is known.
#[derive(Debug)]
pub(in crate::sim) struct Typed(pub(in crate::sim) &'static str);

impl Payload for Typed {
    fn write(&self, text: &mut Vec<u8>) {
        #[derive(Serialize)]
        struct Body {
            r#type: &'static str,
        }
        serde_json::to_writer(text, &Body { r#type: self.0 }).unwrap();
    }

    fn mentions(&self, _: &crate::base::value::Value) -> bool {
        false
    }

    fn hashed(&self) -> u64 {
        0
    }
}

pub(in crate::sim) fn at(millis: u64) -> Time {
    Time::ZERO + Span::from_millis(millis)
}

pub(in crate::sim) fn new_finder() -> StepFinder {
    let roles = [("db", NodeSet::from_nodes([DB])), ("app", NodeSet::from_nodes(APPS))];
    StepFinder::new(Roles(roles.map(|(name, nodes)| (name.to_owned(), nodes)).into()), Clients::Programs)
}

pub(in crate::sim) fn segment(src: NodeId, dst: NodeId, sent_millis: u64) -> TraceEvent<'static> {
    TraceEvent::Deliver(Envelope { src, dst, sent: at(sent_millis) }, &Typed("tcp:7000"))
}

/// Returns the events of a write that begins at a time. Its app asks the database twice, which syncs once.
pub(in crate::sim) fn list_events(index: usize, app: NodeId, start: u64) -> Vec<(Time, TraceEvent<'static>)> {
    let client = ClientId(index as u32);
    let packet =
        |src, dst, millis| TraceEvent::Packet { src, dst, sent: at(start + millis), body: &Typed("tcp:80") };
    let events = [
        (0, TraceEvent::Invoke(index, client, app, &Typed("add"), ReadOrWrite::Changes)),
        (1, packet(PacketHost::Client(client), PacketHost::Node(app), 0)),
        (2, segment(app, DB, start + 1)),
        (3, segment(DB, app, start + 2)),
        (4, segment(app, DB, start + 3)),
        (4, TraceEvent::Sync { node: DB, blocks: true }),
        (5, TraceEvent::Synced { node: DB, blocks: true }),
        (6, segment(DB, app, start + 5)),
        (7, packet(PacketHost::Node(app), PacketHost::Client(client), 6)),
        (7, TraceEvent::Response(index, client, app, Ok(&Typed("add_ok")))),
    ];

    events.map(|(millis, event)| (at(start + millis), event)).into()
}

fn find_steps(finder: &mut StepFinder, events: &[(Time, TraceEvent<'_>)]) -> Vec<Step> {
    events.iter().filter_map(|(now, event)| finder.see(*now, event)).collect()
}

const STEPS_OF_ADD: [&str; 10] = [
    "app is asked #1",
    "app receives from client #1",
    "db receives from app #1",
    "app receives from db #1",
    "db receives from app #2",
    "db begins a sync #1",
    "db ends a sync #1",
    "app receives from db #2",
    "client receives from app #1",
    "app has answered #1",
];

#[test]
fn requests_that_overlap_have_the_same_steps_on_any_node_of_a_role() {
    let mut events = [list_events(0, APPS[0], 100), list_events(1, APPS[1], 104)].concat();
    events.sort_by_key(|(now, _)| *now);
    let mut finder = new_finder();
    let steps = find_steps(&mut finder, &events);

    for request in [0, 1] {
        let own = steps.iter().filter(|step| step.request == Some(request));
        assert_eq!(own.map(|step| finder.name_of(step)).collect::<Vec<_>>(), STEPS_OF_ADD);
    }
}

#[test]
fn work_after_the_response_belongs_to_its_request_and_work_without_a_cause_to_a_timer() {
    let mut events = list_events(0, APPS[0], 100);
    events.push((at(120), segment(APPS[0], APPS[1], 106)));
    events.push((at(501), segment(APPS[1], DB, 500)));
    events.push((at(502), segment(DB, APPS[1], 501)));

    let mut finder = new_finder();
    let steps = find_steps(&mut finder, &events);

    let names = steps[10..].iter().map(|step| format!("{}: {}", finder.task_of(step), finder.name_of(step)));
    assert_eq!(
        names.into_iter().collect::<Vec<_>>(),
        [
            "add: app receives from app #1",
            "timers of app: db receives from app #1",
            "timers of app: app receives from db #1"
        ]
    );
}

#[test]
fn a_step_that_few_repetitions_have_is_rare() {
    let removal = FileOperation::new(FileCall::Remove, "data/log".to_owned());
    let mut events: Vec<_> =
        (0..10).flat_map(|index| list_events(index, APPS[0], 100 + 10 * index as u64)).collect();
    events.insert(97, (at(195), TraceEvent::File(DB, &removal)));
    let mut finder = new_finder();
    let steps = find_steps(&mut finder, &events);

    let rare = steps.iter().filter(|step| step.is_rare).map(|step| finder.name_of(step));
    assert_eq!(rare.into_iter().collect::<Vec<_>>(), ["db removes a file #1"]);
}

#[test]
fn a_fault_is_anchored_to_the_latest_step_of_its_nodes_unless_that_is_long_ago() {
    let events = [list_events(0, APPS[0], 100), list_events(1, APPS[0], 200)].concat();
    let mut finder = new_finder();
    let steps = find_steps(&mut finder, &events);
    let kill = |at| Fault { at, lasts: None, fault: FaultKind::Kill(NodeSet::from_nodes([DB])) };

    let faults = [kill(at(203) + Span::from_nanos(500)), kill(at(900))];
    let [anchor] = &StepLog { finder: &finder, steps: &steps }.list_anchors(&faults)[..] else { panic!() };
    assert_eq!((anchor.repetition, anchor.step.as_str(), anchor.number), (2, "db receives from app", 1));
    assert_eq!(anchor.delay, Span::from_nanos(1_000_500));
}

#[test]
fn a_step_is_found_from_the_end_of_a_request_that_must_first_connect() {
    let events = [list_events(0, APPS[0], 100), list_events(1, APPS[0], 200)].concat();
    let mut finder = new_finder();
    let steps = find_steps(&mut finder, &events);
    let kill = FaultKind::Kill(NodeSet::from_nodes([APPS[0]]));
    let faults = [Fault { at: at(103) + Span::from_nanos(1), lasts: None, fault: kill }];
    let [saved] = &StepLog { finder: &finder, steps: &steps }.list_anchors(&faults)[..] else { panic!() };
    assert_eq!((saved.step.as_str(), saved.number), ("app receives from db", 1));

    // Another app has one more round trip before its first query.
    let mut events = list_events(0, APPS[1], 100);
    let handshake = [(at(92), segment(APPS[1], DB, 91)), (at(93), segment(DB, APPS[1], 92))];
    events[0].0 = at(90);
    events[1].0 = at(91);
    events[2].1 = segment(APPS[1], DB, 93);
    events.splice(2..2, handshake);

    let mut finder = new_finder();
    let steps = find_steps(&mut finder, &events);

    let found = StepLog { finder: &finder, steps: &steps }.find_from_end(saved).unwrap();
    assert_eq!((found.step.as_deref(), found.number), (Some("app receives from db"), 2));
}
