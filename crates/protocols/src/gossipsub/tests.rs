//! The rules of GossipSub, on a single node.

use rumormill_node::node::{Effect, EffectOf};
use rumormill_node::solo::Solo;
use rumormill_steps::testing::cluster::{ms, secs};

use super::*;

/// Returns n0 with the neighbours n1 to n20, after the nodes in `mesh` have grafted it.
fn node(config: Config, mesh: impl IntoIterator<Item = u32>) -> Solo<GossipSub> {
    let mut node = Solo::<GossipSub>::new(config, NodeId(0), 21, 7);
    node.topology(&(1..=20).map(NodeId).collect::<Vec<_>>());
    for peer in mesh {
        _ = node.message(NodeId(peer), Message::Graft);
    }
    node
}

/// Returns the receivers of the messages that match, in ascending order.
fn receivers(effects: &[EffectOf<GossipSub>], is_match: impl Fn(&Message) -> bool) -> Vec<u32> {
    let mut receivers = Vec::new();
    for effect in effects {
        if let Effect::Send(to, message) = effect
            && is_match(message)
        {
            receivers.push(to.0);
        }
    }

    receivers.sort_unstable();
    receivers
}

/// Lets time pass, and returns the effects of all timers.
fn elapse(node: &mut Solo<GossipSub>, span: Span) -> Vec<EffectOf<GossipSub>> {
    node.elapse(span).into_iter().flat_map(|(_, effects)| effects).collect()
}

fn is_copy(message: &Message) -> bool {
    matches!(message, Message::Publish { .. } | Message::Answer { .. })
}

fn publish(value: &Value) -> Message {
    Message::Publish { message: value.clone(), hops: 1, author: None }
}

#[test]
fn the_first_heartbeat_grafts_d_neighbours_and_a_full_mesh_is_pruned_to_d() {
    let effects = elapse(&mut node(Config::default(), []), secs(1));
    assert_eq!(receivers(&effects, |message| *message == Message::Graft).len(), 6);
    let mut full = node(Config::default(), 1..=12);
    let refusal = full.message(NodeId(13), Message::Graft);
    assert_eq!(receivers(&refusal, |message| *message == Message::Prune), [13]);
    assert_eq!(receivers(&elapse(&mut full, secs(1)), |message| *message == Message::Prune).len(), 6);
    assert_eq!(full.node().mesh().count(), 6);
}

#[test]
fn a_pruned_peer_is_refused_until_its_backoff_ends() {
    let mut node = node(Config::default(), 1..=7);
    node.message(NodeId(1), Message::Prune);
    node.elapse(secs(59));
    assert_eq!(
        receivers(&node.message(NodeId(1), Message::Graft), |message| *message == Message::Prune),
        [1]
    );

    node.elapse(secs(61));
    assert!(node.message(NodeId(1), Message::Graft).is_empty());
    assert!(node.node().mesh().any(|peer| peer == NodeId(1)));
}

#[test]
fn a_checked_value_goes_to_the_mesh_except_to_peers_that_have_it() {
    let mut node = node(Config { validation: ms(50), ..Config::default() }, 1..=6);
    let value = Value::from_serialize(&"x".repeat(1_000)).unwrap();
    let effects = node.message(NodeId(1), publish(&value));
    assert_eq!(receivers(&effects, |message| matches!(message, Message::IDontWant { .. })), [2, 3, 4, 5, 6]);
    assert!(receivers(&effects, is_copy).is_empty());
    node.message(NodeId(2), publish(&value));
    node.message(NodeId(3), Message::IDontWant { id: fingerprint(&value) });
    assert_eq!(receivers(&elapse(&mut node, ms(50)), is_copy), [4, 5, 6]);

    let short = node.message(NodeId(1), publish(&Value::from(1)));
    assert!(receivers(&short, |_| true).is_empty(), "short values are not reported");
}

#[test]
fn flood_publish_applies_only_to_values_of_clients() {
    let mut node = node(Config { flood_publish: true, ..Config::default() }, 1..=6);
    assert_eq!(receivers(&node.request(Request::Broadcast { message: 1.into() }), is_copy).len(), 20);
    assert_eq!(receivers(&node.message(NodeId(1), publish(&2.into())), is_copy), [2, 3, 4, 5, 6]);
}

#[test]
fn a_value_is_announced_for_three_heartbeats_and_sent_on_request_for_five() {
    let mut node = node(Config::default(), 1..=6);
    node.request(Request::Broadcast { message: 1.into() });
    let request = || Message::IWant { ids: vec![fingerprint(&1.into())] };
    let answers = (0..4).map(|_| receivers(&node.message(NodeId(9), request()), is_copy).len());
    assert_eq!(answers.collect::<Vec<_>>(), [1, 1, 1, 0]);

    for (heartbeat, expected) in [(1, (6, 1)), (2, (6, 1)), (3, (6, 1)), (4, (0, 1)), (5, (0, 0))] {
        let announced =
            receivers(&elapse(&mut node, secs(1)), |message| matches!(message, Message::IHave { .. }));
        assert!(announced.iter().all(|peer| *peer > 6), "{announced:?}");
        let answered = receivers(&node.message(NodeId(10 + heartbeat), request()), is_copy);
        assert_eq!((announced.len(), answered.len()), expected, "heartbeat {heartbeat}");
    }
}

#[test]
fn a_missing_value_is_requested_from_each_announcer() {
    let mut node = node(Config::default(), 1..=6);
    let ids = vec![fingerprint(&1.into())];
    let requests = |node: &mut Solo<GossipSub>, from| {
        let effects = node.message(NodeId(from), Message::IHave { ids: ids.clone() });
        receivers(&effects, |message| *message == Message::IWant { ids: ids.clone() })
    };
    assert_eq!([8, 9, 8].map(|from| requests(&mut node, from)), [[8], [9], [8]]);
    node.message(NodeId(1), publish(&1.into()));
    assert!(requests(&mut node, 10).is_empty());
}

#[test]
fn a_value_is_not_sent_back_to_its_author() {
    for value in ["7", "-0", r#"{"b": 1, "a": 2}"#] {
        for kind in ["publish", "answer"] {
            let body = |hops| format!(r#"{{"{kind}":{{"message":{value},"hops":{hops},"author":3}}}}"#);
            let message: Message = serde_json::from_str(&body(2)).unwrap();
            let mut node = node(Config::default(), 1..=6);
            let effects = node.message(NodeId(1), message);
            let is_forwarded =
                |copy: &Message| serde_json::to_string(copy).unwrap() == body(3).replace(kind, "publish");
            assert_eq!(receivers(&effects, is_copy), [2, 4, 5, 6]);
            assert_eq!(receivers(&effects, is_forwarded), [2, 4, 5, 6]);

            let again = node.message(NodeId(2), publish(&Value::parse(value).unwrap()));
            assert!(receivers(&again, is_copy).is_empty(), "the author is no part of the value");
        }
    }
}

#[test]
fn an_idontwant_for_a_missing_value_is_forgotten_after_five_heartbeats() {
    for (heartbeats, expected) in [(4, &[3, 4, 5, 6][..]), (5, &[2, 3, 4, 5, 6])] {
        let mut node = node(Config::default(), 1..=6);
        node.message(NodeId(2), Message::IDontWant { id: fingerprint(&1.into()) });
        node.elapse(secs(heartbeats));
        assert_eq!(receivers(&node.message(NodeId(1), publish(&1.into())), is_copy), expected);
    }
}

#[test]
fn a_silent_neighbour_is_replaced_only_with_alive_and_may_return() {
    for (alive, is_kept) in [(None, true), (Some(secs(3)), false)] {
        let mut node = node(Config { alive, ..Config::default() }, 1..=6);
        for _ in 0..5 {
            for peer in 2..=6 {
                _ = node.message(NodeId(peer), Message::Alive);
            }
            node.elapse(secs(1));
        }

        let mesh: Vec<u32> = node.node().mesh().map(|peer| peer.0).collect();
        assert_eq!(mesh.contains(&1), is_kept);
        assert!((2..=6).all(|peer| mesh.contains(&peer)), "{mesh:?}");
        assert!(node.message(NodeId(1), Message::Graft).is_empty());
    }
}

#[test]
fn contradictory_settings_are_rejected() {
    for (json, advice) in [
        (r#"{ "d": 13 }"#, "raise `d_high`"),
        (r#"{ "gossip_windows": 6 }"#, "raise `windows`"),
        (r#"{ "alive": "1s" }"#, "more than `heartbeat`"),
    ] {
        let error = serde_json::from_str::<Config>(json).unwrap_err();
        assert!(error.to_string().contains(advice), "{error}");
    }
}
