//! Calls to peers and to services.

use std::time::Duration;

use rumormill::node::Effect;
use rumormill::service::{Ask, Service};
use rumormill::solo::Solo;
use rumormill_tokio::Envelope;
use rumormill_tokio::prelude::*;
use tokio::time::timeout;

use crate::script::{Message, Scripted, begin, run, three_nodes};

#[test]
fn each_call_gets_its_own_reply() {
    let replies = run(0, async |host| {
        tokio::join!(host.call(NodeId(1), Message::Sleep(30)), host.call(NodeId(1), Message::Sleep(1)))
    });
    assert_eq!(replies, (Message::Slept { millis: 30 }, Message::Slept { millis: 1 }));
}

#[test]
fn a_reply_to_an_earlier_incarnation_is_ignored() {
    let mut cluster = three_nodes().start();
    begin(&mut cluster, 0, async |host| host.call(NodeId(1), Message::Sleep(20)).await);
    cluster.crash(0);
    cluster.restart(0);

    let reply = begin(&mut cluster, 0, async |host| host.call(NodeId(1), Message::Sleep(50)).await);
    assert_eq!(reply.wait(&mut cluster), Message::Slept { millis: 50 });
}

#[test]
fn duplicates_do_not_make_a_quorum() {
    let mut cluster = three_nodes().duplicate(1.0).start();
    cluster.crash(2);
    for (count, is_reached) in [(2, true), (3, false)] {
        let outcome = begin(&mut cluster, 0, async move |host| {
            let replies = host.call_all(host.nodes().iter(), Message::Sleep(1));
            timeout(Duration::from_secs(1), replies.take(count)).await.is_ok()
        });
        assert_eq!(outcome.wait(&mut cluster), is_reached);
    }
}

#[test]
fn replies_end_when_all_nodes_have_replied() {
    let senders = run(0, async |host| {
        let mut replies = host.call_all(host.peers(), Message::Sleep(1));
        [replies.next().await, replies.next().await, replies.next().await].map(|reply| Some(reply?.0))
    });
    assert_eq!(senders, [Some(NodeId(1)), Some(NodeId(2)), None]);
}

#[test]
fn a_task_can_ask_a_service() {
    let answer = run(0, async |host| host.ask(Service::LinKv, Ask::Read { key: 1.into() }).await);
    assert_eq!(answer.unwrap_err().code, ErrorCode::KeyDoesNotExist);
}

#[test]
fn a_single_node_replies_to_a_call_but_not_to_a_send() {
    let mut solo = Solo::<Async<Scripted>>::new((), NodeId(0), 2, 0);
    assert!(solo.message(NodeId(1), Envelope::of_send(Message::Sleep(0))).is_empty());

    let effects = solo.message(NodeId(1), Envelope::of_call(Message::Sleep(0)));
    let [Effect::Send(NodeId(1), reply)] = &effects[..] else { panic!("{effects:?}") };
    assert_eq!(reply.message(), Some(&Message::Slept { millis: 0 }));
}
