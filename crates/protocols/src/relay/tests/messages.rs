//! Tests of the size and number of messages, and of malformed ones.

use super::*;

#[test]
fn large_batches_are_split_at_the_size_limit() {
    let mut hub = node(0);
    for number in 0..5 {
        let text = format!("\"{number}{}\"", "x".repeat(400_000));
        hub.request(Request::Broadcast { message: Value::parse(&text).unwrap() });
    }

    let value_counts = |effects: &[EffectOf<Relay>]| {
        let messages = effects.iter().filter_map(|effect| match effect {
            Effect::Send(NodeId(2), Message::Relay(message)) => Some(message),
            _ => None,
        });
        messages
            .map(|message| message.data.iter().map(|batch| batch.messages.len()).sum())
            .collect::<Vec<usize>>()
    };

    let flushes: Vec<Vec<usize>> = (0..3)
        .map(|_| {
            hub.elapse(Span::from_millis(440)).iter().flat_map(|(_, effects)| value_counts(effects)).collect()
        })
        .collect();
    assert_eq!(flushes, [vec![2], vec![2], vec![]], "the first value was sent at once");

    let query = |have| Relayed { have, want: Some(5), ..disk_report(11, 0, 0) };
    let effects = deliver(&mut hub, 2, query(vec![]));
    assert_eq!(value_counts(&effects), [2], "only two values fit into the answer");
    let own_disk = hub.node().disk;
    assert_eq!(value_counts(&deliver(&mut hub, 2, query(vec![(HUB, own_disk, 2)]))), [2]);
}

#[test]
fn statistics_count_messages_for_each_broadcast() {
    let mut leaf = node(2);
    leaf.request(broadcast(1));
    let expected = expect![[r#"
        Reply(Call(1), GossipStatsOk { broadcasts_received: 1, gossip_messages_sent: 1, messages_per_op: 1, unique_messages: 1 })
    "#]];
    check(&expected, &leaf.request(Request::GossipStats));
}

#[test]
fn malformed_messages_do_no_harm() {
    let max = u64::MAX;
    let malformed = [
        Relayed { have: vec![(NodeId(1), max, max), (NodeId(1), max, max), (HUB, 0, 0)], ..report(4, max) },
        Relayed { data: vec![batch(1, max, 0..3), batch(2, max - 1, 0..3)], ..report(1, 0) },
        Relayed { data: vec![batch(3, 0, 0..0), batch(3, 0, 0..2), batch(3, 1, 5..9)], ..report(2, 1) },
        Relayed { want: Some(max), answer: Some(max), flush: Some(Span::ZERO), ..report(1, 2) },
        Relayed {
            clock: Some(Time::MAX),
            echo: Some((Time::MAX, Span::MAX_PARSED)),
            flush: Some(Span::MAX_PARSED),
            ..report(0, 0)
        },
        disk_report(max, 3, 3),
    ];

    for me in 0..3 {
        let mut node = node(me);
        for round in 0..3 {
            for message in &malformed {
                for from in (0..5).filter(|from| *from != me) {
                    deliver(&mut node, from, message.clone());
                }
            }
            node.request(broadcast(round));
            node.elapse(Span::from_secs(2));
        }

        let Some(Effect::Reply(_, Response::ReadOk { messages })) = node.request(Request::Read).pop() else {
            panic!("the node did not answer the read")
        };

        assert!((0..3).all(|number| messages.contains(&Value::from(number))), "{messages:?}");
    }
}
