//! What the recording for a page derives from the reads of clients.

use std::any::Any;

use rumormill::NodeId;
use rumormill::id::ClientId;
use rumormill::sim::{Observer, TraceEvent};
use rumormill::time::Time;
use rumormill::workload::broadcast::{Request, Response};
use rumormill::workload::{ReadOrWrite, counter};
use rumormill_diagram::transcript::Window;
use rumormill_node::value::Value;
use rumormill_node::wire::Payload;
use rumormill_programs::recording::{Recorder, UpdateKind};

const NODE: NodeId = NodeId(0);
const CLIENT: ClientId = ClientId(0);

/// The requests to one node, with one event in each nanosecond.
struct History {
    recorder: Recorder,
    event_count: usize,
}

impl History {
    fn with_values(count: i64) -> History {
        let mut history = History { recorder: Recorder::new(Window::ALL), event_count: 0 };
        for value in 0..count {
            history.broadcast(value);
        }
        history
    }

    fn see(&mut self, event: &TraceEvent<'_>) {
        self.event_count += 1;
        self.recorder.see(Time::from_nanos(self.event_count as u64), event);
    }

    fn invoke(&mut self, request: &dyn Payload, access: ReadOrWrite) -> usize {
        let operation = self.event_count;
        self.see(&TraceEvent::Invoke(operation, CLIENT, NODE, request, access));
        self.see(&TraceEvent::Request(operation, CLIENT, NODE));
        operation
    }

    fn respond(&mut self, operation: usize, response: &dyn Payload) {
        self.see(&TraceEvent::Response(operation, CLIENT, NODE, Ok(response)));
    }

    fn broadcast(&mut self, value: i64) {
        let operation = self.invoke(&Request::Broadcast { message: value.into() }, ReadOrWrite::Changes);
        self.respond(operation, &Response::BroadcastOk);
    }

    fn read(&mut self, response: &dyn Payload) {
        let operation = self.invoke(&Request::Read, ReadOrWrite::Reads);
        self.respond(operation, response);
    }

    /// Returns how many values each read lacks.
    fn into_lacking_counts(self) -> Vec<u32> {
        let operations = self.recorder.finish().operations;
        operations
            .iter()
            .filter(|operation| operation.effects == ReadOrWrite::Reads)
            .map(|read| read.lacks)
            .collect()
    }
}

fn read_ok(values: impl IntoIterator<Item = i64>) -> Response {
    Response::ReadOk { messages: values.into_iter().map(Value::from).collect() }
}

#[test]
fn reads_may_grow_shrink_repeat_values_and_overtake_each_other() {
    let mut history = History::with_values(200);
    history.read(&read_ok(0..64));
    history.read(&read_ok(0..150));
    history.read(&read_ok((0..150).chain([3, 150])));
    history.read(&read_ok(1..200));

    let slow = history.invoke(&Request::Read, ReadOrWrite::Reads);
    history.broadcast(200);
    history.read(&read_ok(1..200));
    history.respond(slow, &read_ok(1..200));
    history.read(&read_ok(1..201));
    assert_eq!(history.into_lacking_counts(), [136, 50, 49, 1, 1, 2, 1]);
}

#[test]
fn a_value_that_no_client_has_sent_hides_no_other_value() {
    let mut history = History::with_values(2);
    history.read(&read_ok([7, 0, 1]));
    history.broadcast(7);
    history.read(&read_ok([7, 0, 1]));
    assert_eq!(history.into_lacking_counts(), [0, 0]);
}

#[test]
fn reads_show_which_values_a_node_has_ignored_kept_and_lost() {
    let mut history = History::with_values(1);
    history.read(&read_ok([0]));
    history.broadcast(1);
    history.read(&read_ok([0]));
    history.see(&TraceEvent::Crash(NODE));
    history.read(&read_ok([0]));
    history.read(&read_ok([]));

    let updates: Vec<_> =
        history.recorder.finish().news.iter().map(|update| (update.value, update.how)).collect();
    assert_eq!(updates, [(0, UpdateKind::New), (1, UpdateKind::Ignored), (0, UpdateKind::Gone)]);
}

#[test]
fn a_single_add_to_a_counter_is_no_value() {
    let mut history = History::with_values(0);
    let add = history.invoke(&counter::Request::Add { delta: 3 }, ReadOrWrite::Changes);
    history.respond(add, &counter::Response::AddOk);
    history.read(&counter::Response::ReadOk { value: 0 });
    assert!(history.recorder.finish().values.is_empty());
}

/// A response that must not be serialized.
#[derive(Debug)]
struct Unwritable(Response);

impl Payload for Unwritable {
    fn write(&self, _: &mut Vec<u8>) {
        panic!("serializing each read of a growing set takes quadratic time");
    }
    fn as_any(&self) -> Option<&dyn Any> {
        Some(&self.0)
    }
    fn mentions(&self, _: &Value) -> bool {
        false
    }
    fn hashed(&self) -> u64 {
        0
    }
}

#[test]
fn only_the_start_of_a_long_read_is_serialized() {
    let mut history = History::with_values(1);
    history.read(&Unwritable(read_ok(0..1_000)));

    let expected = format!("{} ..", &read_ok(0..1_000).body()[..240]);
    assert_eq!(*history.recorder.finish().operations[1].answer, expected);
}
