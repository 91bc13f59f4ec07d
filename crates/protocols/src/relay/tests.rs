//! Tests of [`relay`](super).

use std::fmt::Write as _;

use expect_test::{Expect, expect};
use rumormill_node::node::{Effect, EffectOf};
use rumormill_node::solo::Solo;
use rumormill_node::value::Value;

use super::*;

mod lacking;
mod messages;
mod storms;

const HUB: NodeId = NodeId(0);

fn node(me: u32) -> Solo<Relay> {
    Solo::new(Config::default(), NodeId(me), 5, 7)
}

fn broadcast(value: i64) -> Request {
    Request::Broadcast { message: Value::from(value) }
}

/// Returns a message without values from a peer that follows `hub` and has `count` values on `disk`.
fn disk_report(disk: u64, hub: u32, count: u64) -> Relayed {
    Relayed {
        disk,
        hub: NodeId(hub),
        count,
        have: Vec::new(),
        data: Vec::new(),
        want: None,
        answer: None,
        flush: None,
        clock: None,
        echo: None,
    }
}

fn report(hub: u32, count: u64) -> Relayed {
    disk_report(9, hub, count)
}

/// Returns values of the peer's own stream.
fn batch(peer: u32, start: u64, values: std::ops::Range<i64>) -> Batch {
    let messages = values.map(Value::from).collect();
    Batch { node: NodeId(peer), disk: 9, start, hops: Some(1), messages }
}

fn deliver(node: &mut Solo<Relay>, from: u32, message: Relayed) -> Vec<EffectOf<Relay>> {
    node.message(NodeId(from), Message::Relay(Box::new(message)))
}

/// Returns the queries among these effects: the receiver and the id of each.
fn queries(effects: &[EffectOf<Relay>]) -> Vec<(NodeId, u64)> {
    let queries = effects.iter().filter_map(|effect| match effect {
        Effect::Send(to, Message::Relay(message)) => message.want.map(|id| (*to, id)),
        _ => None,
    });
    queries.collect()
}

/// Formats one effect on each line, with messages as JSON. Leaves out the timer that every message restarts.
fn render(effects: &[EffectOf<Relay>]) -> String {
    let mut text = String::new();
    for effect in effects {
        _ = match effect {
            Effect::SetTimer(Timer::Heartbeat, _) => continue,
            Effect::Send(to, Message::Relay(message)) => {
                writeln!(text, "{to} <- {}", serde_json::to_string(message).unwrap())
            }
            other => writeln!(text, "{other:?}"),
        };
    }
    text
}

fn check(expected: &Expect, effects: &[EffectOf<Relay>]) {
    expected.assert_eq(&render(effects));
}

fn elapse(node: &mut Solo<Relay>, millis: u64) -> String {
    let mut text = String::new();
    for (timer, effects) in node.elapse(Span::from_millis(millis)) {
        _ = write!(text, "{timer:?}\n{}", render(&effects));
    }
    text
}

// ---- without faults

#[test]
fn a_value_is_acknowledged_at_once_and_sent_to_the_hub_just_before_its_flush() {
    let mut leaf = node(2);
    check(&expect![[r#""#]], leaf.started());
    let expected = expect![[r#"
        Reply(Call(0), BroadcastOk)
        Emit(Delivered { value: 1, hops: 0 })
        n0 <- {"disk":2369787263975613,"hub":0,"count":1,"data":[{"node":2,"disk":2369787263975613,"start":0,"hops":1,"messages":[1]}],"clock":"0s"}
        SetTimer(Patience(n0), 1.09s)
        SetTimer(Overdue, 730ms)
    "#]];

    check(&expected, &leaf.request(broadcast(1)));
    leaf.elapse(Span::from_millis(200));
    let have = vec![(NodeId(2), leaf.node().disk, 1)];
    let data = vec![batch(3, 0, 30..32)];
    let echo = Some((Time::ZERO, Span::ZERO));
    let flush = Relayed { have, data, flush: Some(Span::from_millis(440)), echo, ..report(0, 3) };
    let expected = expect![[r#"
        CancelTimer(Patience(n0))
        CancelTimer(Overdue)
        Emit(Delivered { value: 30, hops: 1 })
        Emit(Delivered { value: 31, hops: 1 })
        SetTimer(Ack(n0), 2s)
    "#]];

    check(&expected, &deliver(&mut leaf, 0, flush));
    leaf.elapse(Span::from_millis(50));
    let expected = expect![[r#"
        Reply(Call(1), BroadcastOk)
        Emit(Delivered { value: 2, hops: 0 })
        SetTimer(Up, 170ms)
    "#]];
    check(&expected, &leaf.request(broadcast(2)));
    expect![""].assert_eq(&elapse(&mut leaf, 161));

    let expected = expect![[r#"
        Reply(Call(2), BroadcastOk)
        Emit(Delivered { value: 3, hops: 0 })
    "#]];
    check(&expected, &leaf.request(broadcast(3)));
}

#[test]
fn a_hub_flushes_at_once_when_idle_and_once_a_period_when_busy() {
    let mut hub = node(0);
    let push = Relayed { data: vec![batch(2, 0, 20..21)], clock: Some(Time::ZERO), ..report(0, 1) };
    let expected = expect![[r#"
        Emit(Delivered { value: 20, hops: 1 })
        n1 <- {"disk":7591801269723121,"hub":0,"count":1,"data":[{"node":2,"disk":9,"start":0,"hops":2,"messages":[20]}],"flush":"440ms"}
        SetTimer(Patience(n1), 3.09s)
        n2 <- {"disk":7591801269723121,"hub":0,"count":1,"have":[[2,9,1]],"flush":"440ms","echo":["0s","0s"]}
        n3 <- {"disk":7591801269723121,"hub":0,"count":1,"data":[{"node":2,"disk":9,"start":0,"hops":2,"messages":[20]}],"flush":"440ms"}
        SetTimer(Patience(n3), 3.09s)
        n4 <- {"disk":7591801269723121,"hub":0,"count":1,"data":[{"node":2,"disk":9,"start":0,"hops":2,"messages":[20]}],"flush":"440ms"}
        SetTimer(Patience(n4), 3.09s)
        SetTimer(Flush, 440ms)
    "#]];

    check(&expected, &deliver(&mut hub, 2, push));
    hub.elapse(Span::from_millis(40));
    let expected = expect![[r#"
        Reply(Call(0), BroadcastOk)
        Emit(Delivered { value: 1, hops: 0 })
    "#]];
    check(&expected, &hub.request(broadcast(1)));

    let push = Relayed { data: vec![batch(3, 0, 30..31)], clock: Some(Time::ZERO), ..report(0, 2) };
    let expected = expect![[r#"
        Emit(Delivered { value: 30, hops: 1 })
        SetTimer(Pull, 200ms)
    "#]];
    check(&expected, &deliver(&mut hub, 3, push));
    expect![[r#"
        Pull
        SetTimer(Pull, 1s)
        n3 <- {"disk":7591801269723121,"hub":0,"count":3,"have":[[0,7591801269723121,1],[2,9,1],[3,9,1]],"want":2354322645056473}
        SetTimer(Patience(n3), 650ms)
        Flush
        n1 <- {"disk":7591801269723121,"hub":0,"count":3,"data":[{"node":0,"disk":7591801269723121,"start":0,"hops":1,"messages":[1]},{"node":3,"disk":9,"start":0,"hops":2,"messages":[30]}],"flush":"440ms"}
        n2 <- {"disk":7591801269723121,"hub":0,"count":3,"data":[{"node":0,"disk":7591801269723121,"start":0,"hops":1,"messages":[1]},{"node":3,"disk":9,"start":0,"hops":2,"messages":[30]}],"flush":"440ms"}
        SetTimer(Patience(n2), 3.09s)
        n3 <- {"disk":7591801269723121,"hub":0,"count":3,"data":[{"node":0,"disk":7591801269723121,"start":0,"hops":1,"messages":[1]}],"flush":"440ms","echo":["0s","400ms"]}
        n4 <- {"disk":7591801269723121,"hub":0,"count":3,"data":[{"node":0,"disk":7591801269723121,"start":0,"hops":1,"messages":[1]},{"node":3,"disk":9,"start":0,"hops":2,"messages":[30]}],"flush":"440ms"}
        SetTimer(Flush, 440ms)
    "#]].assert_eq(&elapse(&mut hub, 400));

    expect![[r#"
        Flush
    "#]]
    .assert_eq(&elapse(&mut hub, 440));
}

// ---- the rules of the protocol, one test for each

#[test]
fn a_new_disk_resets_the_known_state_of_a_peer() {
    let mut hub = node(0);
    deliver(&mut hub, 2, Relayed { data: vec![batch(2, 0, 20..23)], ..report(0, 3) });
    let known = |hub: &Solo<Relay>| hub.node().peers[&NodeId(2)].known.sum();
    assert_eq!(known(&hub), 3);
    deliver(&mut hub, 2, disk_report(10, 0, 0));
    assert_eq!(known(&hub), 0);
    expect![[r#"
        Flush
        n2 <- {"disk":7591801269723121,"hub":0,"count":3,"data":[{"node":2,"disk":9,"start":0,"hops":2,"messages":[20,21,22]}],"flush":"440ms"}
        SetTimer(Patience(n2), 3.09s)
        SetTimer(Flush, 440ms)
    "#]].assert_eq(&elapse(&mut hub, 440));

    hub.elapse(Span::from_millis(440));
    let late = Relayed { data: vec![batch(2, 3, 23..24)], want: Some(5), ..report(0, 4) };
    let expected = expect![[r#"
        Emit(Delivered { value: 23, hops: 1 })
        n2 <- {"disk":7591801269723121,"hub":0,"count":4,"have":[[2,9,4]],"want":2354322645056473}
        SetTimer(Patience(n2), 650ms)
        n1 <- {"disk":7591801269723121,"hub":0,"count":4,"data":[{"node":2,"disk":9,"start":3,"hops":2,"messages":[23]}],"flush":"440ms"}
        n2 <- {"disk":7591801269723121,"hub":0,"count":4,"data":[{"node":2,"disk":9,"start":3,"hops":2,"messages":[23]}],"flush":"440ms"}
        n3 <- {"disk":7591801269723121,"hub":0,"count":4,"data":[{"node":2,"disk":9,"start":3,"hops":2,"messages":[23]}],"flush":"440ms"}
        n4 <- {"disk":7591801269723121,"hub":0,"count":4,"data":[{"node":2,"disk":9,"start":3,"hops":2,"messages":[23]}],"flush":"440ms"}
        SetTimer(Flush, 440ms)
    "#]];

    check(&expected, &deliver(&mut hub, 2, late));
    assert_eq!(known(&hub), 0, "only the values in a late message from a lost disk are valid");
}

#[test]
fn only_an_answer_to_a_later_query_proves_which_disk_is_current() {
    let mut hub = node(0);
    let is_latest = |hub: &Solo<Relay>, disk| hub.node().peers[&NodeId(2)].is_latest_disk(disk);
    deliver(&mut hub, 2, disk_report(10, 0, 0));
    deliver(&mut hub, 2, disk_report(9, 0, 0));
    assert!(is_latest(&hub, 9), "it is not known yet which of the two disks is newer");

    let old_id = hub.node().next_query_id - 1;
    let sent = queries(&deliver(&mut hub, 2, Relayed { answer: Some(old_id), ..disk_report(10, 0, 0) }));
    let [(NodeId(2), id)] = sent[..] else { panic!("{sent:?}") };
    assert!(is_latest(&hub, 9), "the disk may have received this query before it was lost");

    let effects = deliver(&mut hub, 2, disk_report(10, 0, 0));
    assert_eq!(queries(&effects), [], "a query to this peer is already open");
    let bogus = Relayed { answer: Some(u64::MAX), ..disk_report(10, 0, 0) };
    let effects = deliver(&mut hub, 2, bogus);
    assert_eq!((queries(&effects), is_latest(&hub, 9)), (vec![], true), "no query had this id");
    deliver(&mut hub, 2, Relayed { answer: Some(id), ..disk_report(10, 0, 0) });
    assert!(is_latest(&hub, 10), "only a disk that still exists can answer a query sent after the change");
    deliver(&mut hub, 2, Relayed { answer: Some(id), ..disk_report(9, 0, 0) });
    assert!(is_latest(&hub, 10));
}

#[test]
fn sent_values_have_a_timeout_until_they_are_acknowledged() {
    let mut leaf = node(2);
    let disk = leaf.node().disk;
    leaf.request(broadcast(1));
    leaf.elapse(Span::from_millis(100));

    let expected = expect![[r#"
        Reply(Call(1), BroadcastOk)
        Emit(Delivered { value: 2, hops: 0 })
        n0 <- {"disk":2369787263975613,"hub":0,"count":2,"data":[{"node":2,"disk":2369787263975613,"start":1,"hops":1,"messages":[2]}],"clock":"100ms"}
    "#]];
    check(&expected, &leaf.request(broadcast(2)));

    let ack = |length| Relayed { have: vec![(NodeId(2), disk, length)], ..report(0, length) };
    let expected = expect![[r#"
        CancelTimer(Patience(n0))
        CancelTimer(Overdue)
        SetTimer(Patience(n0), 1.09s)
        SetTimer(Overdue, 730ms)
    "#]];

    check(&expected, &deliver(&mut leaf, 0, ack(1)));
    let expected = expect![[r#"
        CancelTimer(Patience(n0))
        CancelTimer(Overdue)
    "#]];
    check(&expected, &deliver(&mut leaf, 0, ack(2)));
}

#[test]
fn reordered_values_are_delivered_once_and_in_order() {
    let mut hub = node(0);
    let push = |start, values| Relayed { data: vec![batch(2, start, values)], ..report(0, 3) };
    let expected = expect![[r#"
        SetTimer(Pull, 200ms)
    "#]];
    check(&expected, &deliver(&mut hub, 2, push(2, 22..23)));
    check(&expect![[r#""#]], &deliver(&mut hub, 2, push(1, 21..22)));

    let expected = expect![[r#"
        Emit(Delivered { value: 20, hops: 1 })
        Emit(Delivered { value: 21, hops: 1 })
        Emit(Delivered { value: 22, hops: 1 })
        n1 <- {"disk":7591801269723121,"hub":0,"count":3,"data":[{"node":2,"disk":9,"start":0,"hops":2,"messages":[20,21,22]}],"flush":"440ms"}
        SetTimer(Patience(n1), 3.09s)
        n2 <- {"disk":7591801269723121,"hub":0,"count":3,"have":[[2,9,3]],"flush":"440ms"}
        n3 <- {"disk":7591801269723121,"hub":0,"count":3,"data":[{"node":2,"disk":9,"start":0,"hops":2,"messages":[20,21,22]}],"flush":"440ms"}
        SetTimer(Patience(n3), 3.09s)
        n4 <- {"disk":7591801269723121,"hub":0,"count":3,"data":[{"node":2,"disk":9,"start":0,"hops":2,"messages":[20,21,22]}],"flush":"440ms"}
        SetTimer(Patience(n4), 3.09s)
        SetTimer(Flush, 440ms)
    "#]];

    check(&expected, &deliver(&mut hub, 2, push(0, 20..21)));
    let expected = expect![[r#"
        Emit(Redundant { value: 20 })
        Emit(Redundant { value: 21 })
    "#]];
    check(&expected, &deliver(&mut hub, 2, push(0, 20..22)));
}

#[test]
fn unflushed_values_go_to_the_new_hub_or_are_flushed_by_a_new_root() {
    let mut leaf = node(2);
    let disk = leaf.node().disk;
    leaf.request(broadcast(1));
    let have = vec![(NodeId(2), disk, 1)];
    let data = vec![batch(3, 0, 30..32)];
    let flush = Relayed { have, data, flush: Some(Span::from_millis(440)), ..report(0, 3) };
    deliver(&mut leaf, 0, flush);
    leaf.request(broadcast(2));
    leaf.elapse(Span::from_millis(200));
    expect![[r#"
        Overdue
        n1 <- {"disk":2369787263975613,"hub":0,"count":4,"have":[[3,9,2]],"data":[{"node":2,"disk":2369787263975613,"start":1,"hops":1,"messages":[2]}]}
        Patience(n0)
        SetTimer(Probe(n0), 873.05433ms)
        n0 <- {"disk":2369787263975613,"hub":0,"count":4,"have":[[2,2369787263975613,2],[3,9,2]],"want":483562465949755,"clock":"1.09s"}
        SetTimer(Patience(n0), 650ms)
        n1 <- {"disk":2369787263975613,"hub":1,"count":4,"have":[[2,2369787263975613,2],[3,9,2]],"want":483562465949756,"clock":"1.09s"}
        SetTimer(Patience(n1), 650ms)
        SetTimer(Overdue, 730ms)
    "#]].assert_eq(&elapse(&mut leaf, 1_300));

    assert_eq!(leaf.node().hub, NodeId(1));
    expect![[r#"
        Patience(n0)
        Patience(n1)
        SetTimer(Probe(n1), 1.133996636s)
        n1 <- {"disk":2369787263975613,"hub":1,"count":4,"have":[[2,2369787263975613,2],[3,9,2]],"want":483562465949757,"clock":"1.74s"}
        SetTimer(Patience(n1), 650ms)
        n3 <- {"disk":2369787263975613,"hub":2,"count":4,"have":[[3,9,2]],"data":[{"node":2,"disk":2369787263975613,"start":1,"hops":1,"messages":[2]}],"want":483562465949758,"flush":"440ms"}
        SetTimer(Patience(n3), 650ms)
        n4 <- {"disk":2369787263975613,"hub":2,"count":4,"have":[[3,9,2]],"data":[{"node":2,"disk":2369787263975613,"start":1,"hops":1,"messages":[2]}],"want":483562465949759,"flush":"440ms"}
        SetTimer(Patience(n4), 650ms)
        Overdue
        Probe(n0)
        SetTimer(Probe(n0), 2.333578993s)
        n0 <- {"disk":2369787263975613,"hub":2,"count":4,"have":[[2,2369787263975613,2],[3,9,2]],"want":483562465949760}
        SetTimer(Patience(n0), 650ms)
        Patience(n1)
        Patience(n3)
        SetTimer(Probe(n3), 1.159897874s)
        n3 <- {"disk":2369787263975613,"hub":2,"count":4,"have":[[2,2369787263975613,2],[3,9,2]],"want":483562465949761}
        SetTimer(Patience(n3), 650ms)
        Patience(n4)
        SetTimer(Probe(n4), 1.078153065s)
        n4 <- {"disk":2369787263975613,"hub":2,"count":4,"have":[[2,2369787263975613,2],[3,9,2]],"want":483562465949762}
        SetTimer(Patience(n4), 650ms)
    "#]].assert_eq(&elapse(&mut leaf, 900));

    assert_eq!(leaf.node().hub, NodeId(2), "a root");
}

#[test]
fn values_of_followers_are_forwarded_to_the_hub() {
    let mut middle = node(1);
    let expected = expect![[r#"
        Emit(Delivered { value: 30, hops: 1 })
        n3 <- {"disk":8291029656185729,"hub":0,"count":1,"have":[[3,9,1]],"flush":"440ms"}
        SetTimer(Flush, 440ms)
        n0 <- {"disk":8291029656185729,"hub":0,"count":1,"data":[{"node":3,"disk":9,"start":0,"hops":2,"messages":[30]}],"clock":"0s"}
        SetTimer(Patience(n0), 1.09s)
        SetTimer(Overdue, 730ms)
    "#]];

    check(&expected, &deliver(&mut middle, 3, Relayed { data: vec![batch(3, 0, 30..31)], ..report(1, 1) }));
    expect![""].assert_eq(&elapse(&mut middle, 1));
}

#[test]
fn a_flush_of_the_hub_sets_the_schedule_and_the_rtt() {
    let mut leaf = node(2);
    leaf.elapse(Span::from_millis(500));
    let echo = Some((Time::ZERO + Span::from_millis(200), Span::from_millis(60)));
    let flush = Relayed { flush: Some(Span::from_millis(1_700)), echo, ..report(0, 0) };
    deliver(&mut leaf, 0, flush.clone());
    assert_eq!(leaf.node().schedule.rtt(), Span::from_millis(240));

    let wait = leaf.node().schedule.send_time(leaf.now(), leaf.node().config.margin);
    assert_eq!(wait, schedule::SendTime::InSlot(Span::from_millis(1_700 - 240 - 20)));
    deliver(&mut leaf, 1, Relayed { flush: Some(Span::from_secs(9)), ..flush });
    let send_time = leaf.node().schedule.send_time(leaf.now(), leaf.node().config.margin);
    assert_eq!(wait, send_time, "only flushes of the hub change the schedule");
}

/// With a round-trip time of 430 ms, a node that wants to reach the hub just before its next flush waits for
/// 430 ms. Flushes sometimes arrive more often than that, and must not postpone the message.
#[test]
fn early_flushes_do_not_postpone_a_scheduled_message() {
    let mut leaf = node(2);
    let mut sent_by = Vec::new();
    let mut flush = |leaf: &mut Solo<Relay>, ms: u64| {
        let fired = leaf.elapse(Span::from_millis(ms - leaf.now().as_nanos() / 1_000_000));
        sent_by.extend(fired.iter().filter(|(timer, _)| *timer == Timer::Up).map(|_| ms));
        let echo = Some((Time::ZERO + Span::from_millis(ms - 430), Span::ZERO));
        deliver(leaf, 0, Relayed { flush: Some(Span::from_millis(440)), echo, ..report(0, 0) });
    };

    flush(&mut leaf, 1_000);
    leaf.request(broadcast(1));
    for ms in [1_400, 1_800, 2_200] {
        flush(&mut leaf, ms);
    }

    assert_eq!(sent_by, [1_800], "the message is sent between the flushes at 1400 and 1800 ms");
}

#[test]
fn a_flush_with_an_earlier_slot_reschedules_the_message() {
    let mut leaf = node(2);
    leaf.elapse(Span::from_secs(1));
    let echo = Some((Time::ZERO + Span::from_millis(800), Span::ZERO));
    let flush = |period| Relayed { flush: Some(period), echo, ..report(0, 0) };
    deliver(&mut leaf, 0, flush(Span::from_secs(9)));
    leaf.request(broadcast(1));
    deliver(&mut leaf, 0, flush(Span::from_millis(440)));
    let fired = leaf.elapse(Span::from_millis(440));
    assert!(fired.iter().any(|(timer, _)| *timer == Timer::Up), "{fired:?}");
}
