//! Tests of [`flood`](super).

use std::num::NonZeroU32;

use expect_test::{Expect, expect};
use rumormill_node::node::Effect;
use rumormill_node::solo::Solo;
use rumormill_node::value::Value;

use super::*;

fn unreliable() -> Config {
    Config { retry: None, ..Config::default() }
}

fn batching(batch: u64, hub_batch: Option<u64>) -> Config {
    Config { batch: Span::from_millis(batch), hub_batch: hub_batch.map(Span::from_millis), ..unreliable() }
}

/// Returns node n1 of five, with the neighbours n0 and n2.
fn middle_node(config: Config) -> Solo<Flood> {
    let mut node = Solo::new(config, NodeId(1), 5, 7);
    node.topology(&[NodeId(0), NodeId(2)]);
    node
}

fn broadcast(value: i64) -> Request {
    Request::Broadcast { message: Value::from(value) }
}

fn payload(value: i64) -> InlineList<Told> {
    InlineList::one(Told { message: Value::from(value), hops: Some(3) })
}

fn tell_from_disk(disk: u64, value: i64) -> Message {
    let receipt = Some(Receipt { disk, numbers: InlineList::one(value as u64) });
    Message::Tell { messages: payload(value), receipt }
}

fn check(expected: &Expect, effects: &[rumormill_node::node::EffectOf<Flood>]) {
    expected.assert_eq(&effects.iter().map(|effect| format!("{effect:?}\n")).collect::<String>());
}

/// Returns the sequence numbers of the Tells among these effects, by neighbour.
fn sent_seqs(effects: &[rumormill_node::node::EffectOf<Flood>]) -> Vec<(NodeId, InlineList<u64>)> {
    let tells = effects.iter().filter_map(|effect| match effect {
        Effect::Send(to, Message::Tell { receipt: Some(receipt), .. }) => {
            Some((*to, receipt.numbers.clone()))
        }
        _ => None,
    });
    tells.collect()
}

#[test]
fn an_unreliable_flood_sends_once_to_all_neighbours_but_the_sender() {
    let mut node = middle_node(unreliable());
    let expected = expect![[r#"
        Reply(Call(0), BroadcastOk)
        Emit(Delivered { value: 1, hops: 0 })
        Send(n0, Tell { messages: [Told { message: 1, hops: Some(1) }], receipt: None })
        Send(n2, Tell { messages: [Told { message: 1, hops: Some(1) }], receipt: None })
    "#]];

    check(&expected, &node.request(broadcast(1)));
    let tell = || Message::Tell { messages: payload(2), receipt: None };
    let expected = expect![[r#"
        Emit(Delivered { value: 2, hops: 3 })
        Send(n0, Tell { messages: [Told { message: 2, hops: Some(4) }], receipt: None })
    "#]];
    check(&expected, &node.message(NodeId(2), tell()));

    let expected = expect![[r#"
        Emit(Redundant { value: 2 })
    "#]];
    check(&expected, &node.message(NodeId(0), tell()));
    assert_eq!(node.elapse(Span::from_secs(9)), []);
}

#[test]
fn a_tell_is_acknowledged_and_forwarded_with_retries() {
    let mut node = middle_node(Config::default());
    assert_eq!(node.started(), [], "a start at time zero sends no messages");
    let effects = node.message(NodeId(2), tell_from_disk(5, 2));
    let expected = expect![[r#"
        Emit(Delivered { value: 2, hops: 3 })
        Send(n2, Ack { numbers: [2] })
        SetTimer(Retry(n0), 1s)
        Send(n0, Tell { messages: [Told { message: 2, hops: Some(4) }], receipt: Some(Receipt { disk: 8291029656185729, numbers: [3184763338190967] }) })
    "#]];

    check(&expected, &effects);
    let (peer, numbers) = sent_seqs(&effects).remove(0);
    let [(Timer::Retry(NodeId(0)), retry)] = &node.elapse(Span::from_millis(1_500))[..] else {
        panic!("one retry");
    };

    let expected = expect![[r#"
        SetTimer(Retry(n0), 1s)
        Send(n0, Tell { messages: [Told { message: 2, hops: Some(4) }], receipt: Some(Receipt { disk: 8291029656185729, numbers: [3184763338190967] }) })
    "#]];
    check(&expected, retry);
    check(&expect![[""]], &node.message(peer, Message::Ack { numbers: InlineList::one(numbers[0] + 1) }));

    let expected = expect![[r#"
        CancelTimer(Retry(n0))
    "#]];
    check(&expected, &node.message(peer, Message::Ack { numbers }));
    assert_eq!(node.elapse(Span::from_secs(9)), []);
}

#[test]
fn retransmissions_are_merged_and_a_late_ack_still_counts() {
    let mut node = middle_node(Config::default());
    let first = sent_seqs(&node.request(broadcast(1)));
    node.elapse(Span::from_millis(100));
    let second = sent_seqs(&node.request(broadcast(2)));
    let retry = node.elapse(Span::from_millis(900));
    let merged: Vec<_> = retry.iter().flat_map(|(_, effects)| sent_seqs(effects)).collect();
    let expected =
        |index: usize| (first[index].0, first[index].1.iter().chain(&*second[index].1).copied().collect());
    assert_eq!(merged, [expected(0), expected(1)]);
    for (peer, numbers) in first.into_iter().chain(second) {
        node.message(peer, Message::Ack { numbers });
    }

    assert_eq!(node.elapse(Span::from_secs(9)), []);
}

#[test]
fn values_are_batched_and_the_hub_has_its_own_batch_time() {
    for (me, config, millis) in [
        (1, batching(100, None), 100),
        (1, batching(100, Some(300)), 100),
        (0, batching(100, Some(300)), 300),
        (0, batching(100, None), 100),
    ] {
        let mut node = Solo::<Flood>::new(config, NodeId(me), 3, 7);
        let sends =
            |effects: &[_]| effects.iter().filter(|effect| matches!(effect, Effect::Send(..))).count();
        assert_eq!(sends(&node.request(broadcast(1))), 0);
        node.elapse(Span::from_millis(60));
        assert_eq!(sends(&node.request(broadcast(2))), 0);
        assert_eq!(node.elapse(Span::from_millis(millis - 61)), []);

        let fired = node.elapse(Span::from_millis(1));
        let [(Timer::Flush, effects)] = &fired[..] else { panic!("{fired:?}") };
        assert_eq!(sends(effects), 2, "one message to each neighbour");
    }

    let mut node = middle_node(batching(100, None));
    node.request(broadcast(1));
    node.message(NodeId(2), Message::Tell { messages: payload(2), receipt: None });
    let expected = expect![[r#"
        Send(n0, Tell { messages: [Told { message: 1, hops: Some(1) }, Told { message: 2, hops: Some(4) }], receipt: None })
        Send(n2, Tell { messages: [Told { message: 1, hops: Some(1) }], receipt: None })
    "#]];
    check(&expected, &node.elapse(Span::from_secs(1)).remove(0).1);
}

#[test]
fn a_value_without_receivers_starts_no_batch() {
    let mut leaf = Solo::<Flood>::new(batching(100, None), NodeId(1), 5, 7);
    leaf.topology(&[NodeId(0)]);
    let effects = leaf.message(NodeId(0), Message::Tell { messages: payload(1), receipt: None });
    assert!(!effects.iter().any(|effect| matches!(effect, Effect::SetTimer(..))), "{effects:?}");
    leaf.elapse(Span::from_millis(90));
    leaf.request(broadcast(2));
    assert_eq!(leaf.elapse(Span::from_millis(99)), [], "a client's value waits for the whole batch time");
    assert_eq!(leaf.elapse(Span::from_millis(1)).len(), 1);
}

#[test]
fn a_restarted_node_sends_all_values_to_all_neighbours() {
    let mut node = middle_node(Config::default());
    node.request(broadcast(1));
    node.message(NodeId(2), tell_from_disk(5, 2));
    node.elapse(Span::from_millis(10));

    let expected = expect![[r#"
        SetTimer(Flush, 0s)
    "#]];
    check(&expected, node.crash_and_restart());

    let expected = expect![[r#"
        SetTimer(Retry(n0), 1s)
        Send(n0, Tell { messages: [Told { message: 1, hops: None }, Told { message: 2, hops: None }], receipt: Some(Receipt { disk: 8291029656185729, numbers: [687485145507678] }) })
        SetTimer(Retry(n2), 1s)
        Send(n2, Tell { messages: [Told { message: 1, hops: None }, Told { message: 2, hops: None }], receipt: Some(Receipt { disk: 8291029656185729, numbers: [687485145507679] }) })
    "#]];

    check(&expected, &node.elapse(Span::ZERO).remove(0).1);
}

#[test]
fn a_wiped_node_repeats_hello_until_all_neighbours_reply() {
    let mut node = middle_node(Config::default());
    node.elapse(Span::from_millis(10));
    let expected = expect![[r#"
        SetTimer(Hello, 0s)
    "#]];
    check(&expected, node.wipe_and_restart());

    let expected = expect![[r#"
        Send(n0, Hello { disk: 7497804697808739 })
        Send(n2, Hello { disk: 7497804697808739 })
        SetTimer(Hello, 1s)
    "#]];
    check(&expected, &node.elapse(Span::ZERO).remove(0).1);

    let Disk::Recovering(disk) = node.node().durable.disk else { panic!("it asks") };
    node.message(NodeId(0), Message::Welcome { disk: disk ^ 1 });
    node.message(NodeId(2), Message::Welcome { disk });
    let expected = expect![[r#"
        Send(n0, Hello { disk: 7497804697808739 })
        SetTimer(Hello, 1s)
    "#]];
    check(&expected, &node.elapse(Span::from_secs(1)).remove(0).1);
    node.crash_and_restart();
    assert_eq!(node.node().durable.disk, Disk::Recovering(disk), "the node still sends Hello after a crash");
    assert_eq!(node.elapse(Span::ZERO).len(), 1);
    node.message(NodeId(0), Message::Welcome { disk });

    let expected = expect![[r#"
        CancelTimer(Hello)
    "#]];
    check(&expected, &node.message(NodeId(2), Message::Welcome { disk }));
    assert_eq!(node.node().durable.disk, Disk::Complete(disk));
    assert_eq!(node.elapse(Span::from_secs(9)), []);
}

#[test]
fn a_hello_is_answered_and_invalidates_earlier_acks() {
    let mut node = middle_node(Config::default());
    let first = sent_seqs(&node.request(broadcast(1)));
    let expected = expect![[r#"
        Send(n2, Welcome { disk: 9 })
        CancelTimer(Retry(n2))
        SetTimer(Flush, 0s)
    "#]];
    check(&expected, &node.message(NodeId(2), Message::Hello { disk: 9 }));

    let expected = expect![[r#"
        SetTimer(Retry(n2), 1s)
        Send(n2, Tell { messages: [Told { message: 1, hops: None }], receipt: Some(Receipt { disk: 8291029656185729, numbers: [3184763338190969] }) })
    "#]];
    check(&expected, &node.elapse(Span::ZERO).remove(0).1);

    let expected = expect![["Send(n2, Welcome { disk: 9 })\n"]];
    check(&expected, &node.message(NodeId(2), Message::Hello { disk: 9 }));
    for (peer, numbers) in first {
        node.message(peer, Message::Ack { numbers });
    }

    let retry = node.elapse(Span::from_secs(1));
    assert!(matches!(retry[..], [(Timer::Retry(NodeId(2)), _)]), "{retry:?}");
}

#[test]
fn values_from_a_lost_disk_are_sent_back_to_their_sender() {
    let mut node = middle_node(Config::default());
    let receivers =
        |effects: &[_]| sent_seqs(effects).into_iter().map(|(peer, _)| peer.0).collect::<Vec<_>>();
    assert_eq!(receivers(&node.message(NodeId(2), tell_from_disk(5, 1))), [0]);
    node.message(NodeId(2), Message::Hello { disk: 6 });
    assert_eq!(receivers(&node.message(NodeId(2), tell_from_disk(5, 2))), [0, 2]);
    assert_eq!(receivers(&node.message(NodeId(2), tell_from_disk(6, 3))), [0]);
}

#[test]
fn statistics_count_tells_for_each_broadcast() {
    let mut node = middle_node(Config::default());
    node.request(broadcast(1));
    node.elapse(Span::from_secs(1));
    let expected = expect![[r#"
        Reply(Call(1), GossipStatsOk { broadcasts_received: 1, gossip_messages_sent: 4, messages_per_op: 4, unique_messages: 1 })
    "#]];
    check(&expected, &node.request(Request::GossipStats));
}

#[test]
fn overlay_neighbours_follow_from_node_ids() {
    let neighbours = |overlay, me| {
        let mut node = Solo::<Flood>::new(Config { overlay, ..unreliable() }, NodeId(me), 9, 7);
        let sends = node.request(broadcast(1)).into_iter().filter_map(|effect| match effect {
            Effect::Send(to, _) => Some(to.0),
            _ => None,
        });
        sends.collect::<Vec<_>>()
    };

    assert_eq!(neighbours(Overlay::Given, 3), [0, 1, 2, 4, 5, 6, 7, 8]);
    assert_eq!(neighbours(Overlay::Star, 0), [1, 2, 3, 4, 5, 6, 7, 8]);
    assert_eq!(neighbours(Overlay::Star, 3), [0]);
    let tree = Overlay::Tree(NonZeroU32::new(3).unwrap());
    let actual = (neighbours(tree, 0), neighbours(tree, 2), neighbours(tree, 8));
    assert_eq!(actual, (vec![1, 2, 3], vec![0, 7, 8], vec![2]));
}

#[test]
fn large_batches_are_split_at_the_size_limit() {
    let mut node = middle_node(Config::default());
    for value in 0..5 {
        let text = format!("\"{value}{}\"", "x".repeat(400_000));
        node.request(Request::Broadcast { message: Value::parse(&text).unwrap() });
    }

    let tells = |fired: Vec<(Timer, Vec<_>)>| {
        fired.iter().map(|(_, effects)| sent_seqs(effects).len()).collect::<Vec<_>>()
    };
    let retries = tells(node.elapse(Span::from_secs(1)));
    assert_eq!(retries, [3, 3], "each retry needs three messages to each neighbour");
    node.crash_and_restart();
    assert_eq!(tells(node.elapse(Span::ZERO)), [6], "after a crash, all values are sent again");
}

#[test]
fn malformed_messages_do_no_harm() {
    let mut node = middle_node(Config::default());
    for message in [
        Message::Tell { messages: vec![].into(), receipt: None },
        Message::Tell {
            messages: vec![].into(),
            receipt: Some(Receipt { disk: u64::MAX, numbers: vec![].into() }),
        },
        Message::Ack { numbers: vec![1, 1].into() },
        Message::Welcome { disk: 3 },
        Message::Hello { disk: 0 },
    ] {
        node.message(NodeId(4), message);
    }

    assert_eq!(node.elapse(Span::from_secs(9)), []);
}
