//! A test delivers, holds, duplicates or drops one message, and its scenario repeats that.

use rumormill::NodeId;
use rumormill::cluster::{Cluster, Picked, ms, secs};
use rumormill::node::{Call, Context, Node};
use rumormill::time::Time;
use rumormill::workload::echo::{Echo, Request, Response};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Numbered { number: u8 },
}

/// For a request, sends 1, 2 and 3 to n1, and 4 to n2. Lists the numbers that it gets.
struct Burst(Vec<u8>);

impl Node for Burst {
    type Workload = Echo;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), _: &mut Context<'_, Self>) -> Self {
        Burst(Vec::new())
    }
    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        for (to, number) in [(2, 4), (1, 1), (1, 2), (1, 3)] {
            ctx.send(NodeId(to), Message::Numbered { number });
        }
        ctx.reply(call, Response::EchoOk { echo });
    }
    fn on_message(&mut self, _: NodeId, Message::Numbered { number }: Message, ctx: &mut Context<'_, Self>) {
        self.0.push(number);
        ctx.note(format_args!("got {number}"));
    }
    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

fn start_burst(network: &str) -> Cluster<Burst> {
    let scenario = format!(
        r#"{{ "name": "x", "nodes": 3, "protocol": {{ "burst": {{}} }}, "workload": {{ "echo": {{}} }},
            "operations": [], "network": {{ {network} }} }}"#
    );
    let mut cluster = Cluster::<Burst>::from_scenario(&scenario).start();
    cluster.send(0, Request::Echo { echo: 0.into() });
    cluster
}

const CONSTANT: &str = r#""latency": "5ms""#;
const RANDOM: &str = r#""latency": { "exponential": { "mean": "5ms" } }"#;

fn pick(cluster: &mut Cluster<Burst>, wanted: u8) -> Picked {
    cluster.pick(|sent| matches!(sent.message, Message::Numbered { number } if *number == wanted))
}

/// Lets all messages arrive, and returns those of n1. Asserts that the scenario has the same run.
fn finish(mut cluster: Cluster<Burst>) -> Vec<u8> {
    cluster.run_for(secs(1));
    let mut replay = Cluster::<Burst>::from_scenario(&cluster.scenario().to_concise_json()).start();
    replay.run_for(cluster.now().since(Time::ZERO));
    assert_eq!(replay.digest(), cluster.digest());
    assert_eq!(replay.notes().len(), cluster.notes().len());
    assert!(cluster.judge().missed.is_empty());
    cluster.node(1).0.clone()
}

#[test]
fn lose_drops_only_the_next_message_of_a_link() {
    for latency in [ms(5), ms(0)] {
        let mut cluster = Cluster::<Burst>::new(3).latency(latency).start();
        cluster.when(|cluster| !cluster.in_flight().is_empty(), |cluster| cluster.lose(0, 1));
        cluster.send(0, Request::Echo { echo: 0.into() });
        assert_eq!(finish(cluster), [2, 3]);
    }
}

#[test]
fn messages_arrive_one_at_a_time_in_the_order_of_the_test() {
    for network in [CONSTANT, RANDOM] {
        let mut cluster = start_burst(network);
        for (count, number) in [3, 1, 2].into_iter().enumerate() {
            let message = pick(&mut cluster, number);
            cluster.deliver_message(message);
            assert!(cluster.node(1).0.len() == count + 1 && cluster.node(2).0.is_empty());
        }

        cluster.crash(2);
        assert_eq!(cluster.in_flight().len(), 1);
        cluster.restart(2);
        assert_eq!(finish(cluster), [3, 1, 2]);
    }
}

#[test]
fn a_message_can_be_dropped_in_the_middle_of_an_instant() {
    let mut cluster = start_burst(CONSTANT);
    cluster.run_until(secs(1), |cluster| cluster.node(1).0 == [1]).unwrap();
    let second = pick(&mut cluster, 2);
    cluster.lose_message(second);
    assert_eq!(finish(cluster), [1, 3]);
}

#[test]
fn a_held_message_and_its_copy_wait_for_the_test() {
    let mut cluster = start_burst(CONSTANT);
    let first = pick(&mut cluster, 1);
    cluster.hold_message(first);
    let copy = cluster.duplicate_message(first);
    let third = pick(&mut cluster, 3);
    cluster.duplicate_message(third);
    cluster.run_for(secs(1));
    assert_eq!(cluster.node(1).0, [2, 3, 3]);

    cluster.deliver_message(copy);
    cluster.run_for(secs(1));
    assert_eq!(cluster.node(1).0, [2, 3, 3, 1]);
    cluster.deliver_message(first);
    assert_eq!(finish(cluster), [2, 3, 3, 1, 1]);
}

#[test]
fn one_copy_of_a_message_that_the_network_duplicates_can_be_dropped() {
    let mut cluster = start_burst(&format!(r#"{CONSTANT}, "duplicate": 1"#));
    let second = pick(&mut cluster, 2);
    cluster.lose_message(second);
    assert_eq!(finish(cluster), [1, 1, 2, 3, 3]);
}

#[test]
#[should_panic(expected = "cannot overtake")]
fn a_link_that_keeps_the_order_refuses_another() {
    let mut cluster = start_burst(&format!(r#"{CONSTANT}, "order": "fifo""#));
    let third = pick(&mut cluster, 3);
    cluster.deliver_message(third);
}

#[test]
#[should_panic(expected = "is no longer in flight")]
fn a_message_that_has_arrived_cannot_be_dropped() {
    let mut cluster = start_burst(CONSTANT);
    let first = pick(&mut cluster, 1);
    cluster.run_for(secs(1));
    cluster.lose_message(first);
}
