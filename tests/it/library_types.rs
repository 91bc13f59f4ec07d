//! What a wrapped library needs from its hosts: its own types, messages to itself, and a monotonic clock.

use rumormill::cluster::{Cluster, ms, secs};
use rumormill::driver::{Action, Driver};
use rumormill::library::Opaque;
use rumormill::node::{Call, Context, Node};
use rumormill::run::{of, read};
use rumormill::time::Time;
use rumormill::workload::Verdict;
use rumormill::workload::echo::{Echo, Request, Response};
use rumormill::{Members, NodeId};
use rumormill_node::stdio::{Stdio, serve};

/// A type without `Hash` and without serde.
#[derive(Clone, Debug)]
enum Message {
    Tick { round: u64, weight: f64 },
}

/// A node that sends a message to every member, also to itself, every 100 ms.
struct Ticker {
    rounds: Opaque<u64>,
    own_count: u64,
    ticked_at: Time,
    longest_gap_ms: u64,
}

impl Node for Ticker {
    type Workload = Echo;
    type Config = ();
    type Message = Opaque<Message>;
    type Timer = ();
    type Durable = Opaque<u64>;

    fn start(_: &(), rounds: Opaque<u64>, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), ms(100));
        Ticker { own_count: *rounds, rounds, ticked_at: ctx.monotonic_now(), longest_gap_ms: 0 }
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        ctx.reply(call, Response::EchoOk { echo });
    }

    fn on_message(&mut self, from: NodeId, Opaque(message): Opaque<Message>, ctx: &mut Context<'_, Self>) {
        let Message::Tick { round, weight } = message;
        assert_eq!(weight, 0.5);
        if from == ctx.me() {
            self.own_count += 1;
            assert_eq!(round, self.own_count, "a message to itself was lost or copied");
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        assert!(ctx.monotonic_now() >= self.ticked_at, "the monotonic clock has gone back");
        let gap = ctx.monotonic_now() - std::mem::replace(&mut self.ticked_at, ctx.monotonic_now());
        self.longest_gap_ms = self.longest_gap_ms.max(gap.as_nanos() / 1_000_000);

        ctx.set_timer((), ms(100));
        *self.rounds += 1;
        for node in ctx.nodes().iter() {
            ctx.send(node, Opaque(Message::Tick { round: *self.rounds, weight: 0.5 }));
        }
    }

    fn durable(&self) -> &Opaque<u64> {
        &self.rounds
    }
}

#[test]
fn a_message_to_itself_is_neither_cut_nor_lost_nor_copied() {
    let mut cluster = Cluster::<Ticker>::new(2).latency(ms(300)).loss(0.5).duplicate(0.5).start();
    cluster.cut(&[0, 1], &[0, 1]);
    cluster.run_for(ms(1_050));
    assert_eq!(cluster.node(0).own_count, 10);
}

#[test]
fn a_driver_delivers_a_message_to_itself_without_the_network() {
    let mut driver = Driver::<Ticker>::start((), Opaque(0), NodeId(0), Members::all(2), 0, Time::ZERO);
    let now = Time::ZERO + ms(100);
    let mut receivers = Vec::new();
    while driver.next_timer().is_some_and(|due| due <= now) {
        driver.fire_timers(now);
        while let Some(action) = driver.next_action() {
            if let Action::Send(to, _) = action {
                receivers.push(to);
            }
        }
    }

    assert_eq!((driver.node().own_count, receivers), (1, vec![NodeId(1)]));
}

#[test]
fn the_node_passes_with_crashes_and_wrong_clocks() {
    for seed in 0..10 {
        let text = format!(
            r#"{{ "name": "x", "seed": {seed}, "nodes": 3, "protocol": {{ "ticker": {{}} }},
                 "workload": {{ "echo": {{ "time_limit": "5s" }} }}, "network": {{ "latency": "5ms" }},
                 "nemesis": {{ "interval": "300ms", "kinds": ["crash", "skew", "partition"] }} }}"#
        );
        let summary = of::<Ticker>().run(&read(of::<Ticker>(), "x", &text).unwrap(), None, None);
        assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
    }
}

#[test]
fn the_monotonic_clock_has_the_rate_of_a_skew_but_not_its_offset() {
    let skew = r#"{ "skew": { "nodes": ["n0"], "offset": "60s", "rate": 2.0 } }"#;
    let skew = serde_json::from_str(skew).unwrap();
    let mut cluster = Cluster::<Ticker>::new(2).start();
    cluster.run_for(ms(1_010));
    cluster.begin(Clone::clone(&skew));
    cluster.run_for(secs(1));
    cluster.end(&skew);
    cluster.run_for(secs(1));

    let [skewed, right] = [0, 1].map(|node| cluster.node(node));
    let lead_ms = (skewed.ticked_at - right.ticked_at).as_nanos() / 1_000_000;
    assert!((900..=1_100).contains(&lead_ms), "{lead_ms}");
    assert!(skewed.longest_gap_ms <= 200, "{}", skewed.longest_gap_ms);
}

#[test]
fn a_node_with_opaque_messages_is_refused_before_it_is_served() {
    let host = Stdio::new::<Ticker>((), 0);
    let error = serve(host, Box::new(std::io::empty()), &mut Vec::new(), &mut Vec::new()).unwrap_err();
    assert!(error.to_string().contains("use `Portable`"), "{error}");
}
