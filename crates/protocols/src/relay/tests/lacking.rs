//! Tests of missing values and of peers that do not answer.

use super::*;

#[test]
fn missing_values_are_pulled_from_one_peer_after_another() {
    let mut leaf = node(2);
    let digest = || Relayed { have: vec![(NodeId(3), 9, 1)], ..report(0, 1) };
    let expected = expect![[r#"
        SetTimer(Pull, 200ms)
    "#]];
    check(&expected, &deliver(&mut leaf, 0, digest()));
    check(&expect![[r#""#]], &deliver(&mut leaf, 3, digest()));
    expect![[r#"
        Pull
        SetTimer(Pull, 1s)
        n0 <- {"disk":2369787263975613,"hub":0,"count":0,"want":483562465949755,"clock":"200ms"}
        SetTimer(Patience(n0), 650ms)
    "#]]
    .assert_eq(&elapse(&mut leaf, 200));

    expect![[r#"
        Patience(n0)
        SetTimer(Probe(n0), 1.069412081s)
        n0 <- {"disk":2369787263975613,"hub":0,"count":0,"want":483562465949756,"clock":"850ms"}
        SetTimer(Patience(n0), 650ms)
        SetTimer(Pull, 1s)
        n3 <- {"disk":2369787263975613,"hub":0,"count":0,"want":483562465949757}
        SetTimer(Patience(n3), 650ms)
        n1 <- {"disk":2369787263975613,"hub":1,"count":0,"want":483562465949758,"clock":"850ms"}
        SetTimer(Patience(n1), 650ms)
    "#]]
    .assert_eq(&elapse(&mut leaf, 1_000));

    let answer =
        Relayed { answer: Some(0), data: vec![Batch { hops: None, ..batch(3, 0, 30..31) }], ..report(0, 1) };
    let expected = expect![[r#"
        Emit(Repaired { value: 30 })
        SetTimer(Ack(n3), 2s)
        CancelTimer(Pull)
        n1 <- {"disk":2369787263975613,"hub":1,"count":1,"have":[[3,9,1]],"clock":"1.2s"}
        SetTimer(Overdue, 730ms)
    "#]];

    check(&expected, &deliver(&mut leaf, 3, answer));
    let mut leaf = node(2);
    let expected = expect![[r#"
        SetTimer(Pull, 200ms)
    "#]];
    check(&expected, &deliver(&mut leaf, 0, report(0, 1)));
    expect![[r#"
        Pull
        SetTimer(Pull, 1s)
        n0 <- {"disk":2369787263975613,"hub":0,"count":0,"want":483562465949755,"clock":"200ms"}
        SetTimer(Patience(n0), 650ms)
    "#]]
    .assert_eq(&elapse(&mut leaf, 200));
}

#[test]
fn trusted_peers_are_queried_first() {
    let mut leaf = node(4);
    let pulls = |leaf: &mut Solo<Relay>| {
        let fired = leaf.elapse(Span::from_secs(1));
        let pulls = fired.iter().filter(|(timer, _)| *timer == Timer::Pull);
        let queried = pulls.flat_map(|(_, effects)| queries(effects)).map(|(to, _)| to);
        queried.collect::<Vec<NodeId>>()
    };

    deliver(&mut leaf, 0, report(0, 1));
    assert_eq!(pulls(&mut leaf), [HUB], "no other node has the missing value");
    assert!(leaf.node().suspects(HUB));
    deliver(&mut leaf, 3, report(0, 1));
    assert_eq!(pulls(&mut leaf), [NodeId(3)]);
}

#[test]
fn a_query_is_answered_at_once_with_all_missing_values() {
    let mut hub = node(0);
    hub.request(broadcast(1));
    hub.request(broadcast(2));
    let own_disk = hub.node().disk;
    let query = Relayed { have: vec![(NodeId(0), own_disk, 1)], want: Some(5), ..report(0, 1) };
    let expected = expect![[r#"
        CancelTimer(Patience(n2))
        n2 <- {"disk":7591801269723121,"hub":0,"count":2,"data":[{"node":0,"disk":7591801269723121,"start":1,"messages":[2]}],"answer":5}
        SetTimer(Patience(n2), 3.09s)
    "#]];
    check(&expected, &deliver(&mut hub, 2, query));
}

// ---- suspected peers

#[test]
fn a_suspect_is_probed_until_it_answers_a_query() {
    let mut leaf = node(1);
    leaf.request(broadcast(1));
    let queried: Vec<(u64, Vec<(NodeId, u64)>)> = (0..80)
        .filter_map(|tenth| {
            let fired = leaf.elapse(Span::from_millis(100));
            let queried: Vec<_> = fired.iter().flat_map(|(_, effects)| queries(effects)).collect();
            let to_hub = queried.iter().any(|(to, _)| *to == HUB);
            to_hub.then_some((tenth * 100, queried))
        })
        .collect();

    let times: Vec<u64> = queried.iter().map(|(time, _)| *time).collect();
    expect!["[1000, 1900, 4000, 6000, 7700]"].assert_eq(&format!("{times:?}"));
    assert!(leaf.node().suspects(HUB) && leaf.node().hub == NodeId(1), "the node has no hub");
    let early_probe = deliver(&mut leaf, 0, report(0, 0));
    assert_eq!(queries(&early_probe).len(), 1, "the link may work in both directions again");
    assert_eq!(queries(&deliver(&mut leaf, 0, report(0, 0))), [], "a second message causes no further query");
    assert!(leaf.node().suspects(HUB), "a message proves only that one direction of the link works");

    let first_id = queried[0].1[0].1;
    deliver(&mut leaf, 0, Relayed { answer: Some(first_id - 1), ..report(0, 0) });
    assert!(leaf.node().suspects(HUB), "the answer is to a query from before the suspicion");
    let effects = deliver(&mut leaf, 0, Relayed { answer: Some(first_id), ..report(0, 0) });
    assert!(!leaf.node().suspects(HUB) && leaf.node().hub == HUB);

    let expected = expect![[r#"
        CancelTimer(Patience(n0))
        CancelTimer(Probe(n0))
        n0 <- {"disk":8291029656185729,"hub":0,"count":1,"data":[{"node":1,"disk":8291029656185729,"start":0,"hops":1,"messages":[1]}],"want":3184763338190989,"clock":"8s"}
        SetTimer(Patience(n0), 650ms)
        SetTimer(Overdue, 730ms)
    "#]];

    check(&expected, &effects);
}

// ---- late acknowledgements

#[test]
fn values_with_an_overdue_ack_go_to_the_fallback_once() {
    let mut leaf = node(3);
    leaf.request(broadcast(1));
    let have = vec![(NodeId(3), leaf.node().disk, 1)];
    let data = vec![batch(4, 0, 40..41)];
    let echo = Some((Time::ZERO, Span::ZERO));
    let flush = Relayed { have, data, flush: Some(Span::from_millis(440)), echo, ..report(0, 2) };
    leaf.elapse(Span::from_millis(200));
    deliver(&mut leaf, 0, flush);
    leaf.request(broadcast(2));
    expect![[r#"
        Up
        CancelTimer(Ack(n0))
        n0 <- {"disk":5032745906640890,"hub":0,"count":3,"have":[[4,9,1]],"data":[{"node":3,"disk":5032745906640890,"start":1,"hops":1,"messages":[2]}],"clock":"420ms"}
        SetTimer(Patience(n0), 1.04s)
        SetTimer(Overdue, 260ms)
    "#]].assert_eq(&elapse(&mut leaf, 479));

    expect![[r#"
        Overdue
        n1 <- {"disk":5032745906640890,"hub":0,"count":3,"have":[[4,9,1]],"data":[{"node":3,"disk":5032745906640890,"start":1,"hops":1,"messages":[2]}]}
    "#]].assert_eq(&elapse(&mut leaf, 1));

    expect![[r#""#]].assert_eq(&elapse(&mut leaf, 300));
}

#[test]
fn the_fallback_forwards_values_to_the_hub_and_sends_no_ack() {
    let mut fallback = node(1);
    let data = vec![batch(3, 0, 30..31)];
    let expected = expect![[r#"
        Emit(Delivered { value: 30, hops: 1 })
        n0 <- {"disk":8291029656185729,"hub":0,"count":1,"data":[{"node":3,"disk":9,"start":0,"hops":2,"messages":[30]}],"clock":"0s"}
        SetTimer(Patience(n0), 1.09s)
        SetTimer(Overdue, 730ms)
    "#]];

    check(&expected, &deliver(&mut fallback, 3, Relayed { data, ..report(0, 1) }));
    deliver(&mut fallback, 0, Relayed { have: vec![(NodeId(3), 9, 1)], ..report(0, 1) });
    expect![[r#""#]].assert_eq(&elapse(&mut fallback, 3_000));
    let expected = expect![[r#"
        n0 <- {"disk":8291029656185729,"hub":0,"count":1,"data":[{"node":3,"disk":9,"start":0,"hops":2,"messages":[30]}],"clock":"3s"}
        SetTimer(Patience(n0), 1.09s)
        SetTimer(Overdue, 730ms)
    "#]];
    check(&expected, &deliver(&mut fallback, 0, disk_report(10, 0, 0)));
}

#[test]
fn a_digest_from_an_unrelated_peer_is_not_acknowledged() {
    let mut leaf = node(2);
    let flush =
        Relayed { data: vec![batch(3, 0, 30..31)], flush: Some(Span::from_millis(1)), ..report(0, 1) };
    deliver(&mut leaf, 0, flush);
    leaf.elapse(Span::from_secs(3));
    check(&expect![[""]], &deliver(&mut leaf, 4, Relayed { have: vec![(NodeId(3), 9, 1)], ..report(0, 1) }));

    let data = vec![batch(4, 0, 40..41)];
    let from_a_root = Relayed { data, flush: Some(Span::from_millis(440)), ..report(1, 2) };
    let expected = expect![[r#"
        Emit(Delivered { value: 40, hops: 1 })
        SetTimer(Ack(n1), 2s)
        SetTimer(Pull, 200ms)
        n0 <- {"disk":2369787263975613,"hub":0,"count":2,"have":[[4,9,1]],"clock":"3s"}
        SetTimer(Patience(n0), 1.09s)
        SetTimer(Overdue, 290ms)
    "#]];

    check(&expected, &deliver(&mut leaf, 1, from_a_root));
}

// ---- missing messages

#[test]
fn after_silence_a_follower_queries_its_hub_and_a_root_any_peer() {
    let queries_of = |me| {
        let mut node = node(me);
        let mut queried = Vec::new();
        for second in 1..=60 {
            let fired = node.elapse(Span::from_secs(1));
            for (to, _) in fired
                .iter()
                .filter(|(timer, _)| *timer == Timer::Heartbeat)
                .flat_map(|(_, effects)| queries(effects))
            {
                queried.push((second, to));
            }
        }
        format!("{queried:?}")
    };

    expect!["[(3, n3), (13, n3), (33, n1)]"].assert_eq(&queries_of(0));
    expect!["[(3, n0), (13, n2), (33, n2)]"].assert_eq(&queries_of(4));
}

#[test]
fn a_node_queries_at_once_after_a_crash_and_soon_after_a_wipe() {
    let mut leaf = node(2);
    leaf.request(broadcast(1));
    leaf.elapse(Span::from_millis(10));
    leaf.crash_and_restart();
    expect![[r#"
        Heartbeat
        n0 <- {"disk":2369787263975613,"hub":0,"count":1,"have":[[2,2369787263975613,1]],"want":1742457196503968,"clock":"10ms"}
        SetTimer(Patience(n0), 650ms)
        n0 <- {"disk":2369787263975613,"hub":0,"count":1,"data":[{"node":2,"disk":2369787263975613,"start":0,"hops":1,"messages":[1]}],"clock":"10ms"}
        SetTimer(Overdue, 730ms)
    "#]].assert_eq(&elapse(&mut leaf, 0));

    let old_disk = leaf.node().disk;
    leaf.wipe_and_restart();
    assert_ne!(leaf.node().disk, old_disk, "a blank disk gets a new nonce");
    expect![[r#"
        Heartbeat
        n0 <- {"disk":79342523098783,"hub":0,"count":0,"want":3531629355120836,"clock":"1.01s"}
        SetTimer(Patience(n0), 650ms)
    "#]]
    .assert_eq(&elapse(&mut leaf, 1_000));
}

#[test]
fn only_messages_of_the_hub_restart_the_silence_timeout() {
    let mut leaf = node(2);
    let resets_timeout = |effects: Vec<EffectOf<Relay>>| {
        effects.iter().any(|effect| matches!(effect, Effect::SetTimer(Timer::Heartbeat, _)))
    };
    assert!(!resets_timeout(deliver(&mut leaf, 3, report(0, 0))));
    assert!(resets_timeout(deliver(&mut leaf, 0, report(0, 0))));
    let effects = deliver(&mut node(0), 3, report(0, 0));
    assert!(resets_timeout(effects), "without a hub, any message restarts the timeout");
}

#[test]
fn a_node_alone_is_silent() {
    let mut node = Solo::<Relay>::new(Config::default(), NodeId(0), 1, 7);
    let effects = node.request(broadcast(1));
    assert!(!effects.iter().any(|effect| matches!(effect, Effect::Send(..))), "{effects:?}");
    let fired = node.elapse(Span::from_secs(60));
    assert!(
        !fired.iter().any(|(_, effects)| effects.iter().any(|effect| matches!(effect, Effect::Send(..))))
    );
}
