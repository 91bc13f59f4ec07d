//! Tests of the order of stores and effects, in a driver and on stdout.

use std::io::{self, Write};
use std::path::Path;

use super::*;
use crate::node::data_folder::DataFolder;
use crate::node::stdio::{Stdio, serve, serve_with_data};
use crate::node::{Context, Durability};
use crate::workload::unique_ids::{Request, Response, UniqueIds};

#[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
enum Message {
    BeforeSync,
    DuringSync,
    Synced,
}

/// A counter that syncs twice for each request: first it blocks, and then it syncs in the background.
#[derive(Debug)]
struct Syncing(i64);

impl Node for Syncing {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = UniqueIds;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = i64;

    fn start((): &(), count: i64, _: &mut Context<'_, Self>) -> Self {
        Syncing(count)
    }

    fn on_request(&mut self, _: Request, call: Call, ctx: &mut Context<'_, Self>) {
        self.0 += 1;
        ctx.send_to_peers(1, None, Message::BeforeSync);
        ctx.sync(&self.0);
        ctx.reply(call, Response::GenerateOk { id: self.0.into() });

        self.0 += 1;
        ctx.start_sync(&self.0, ());
        ctx.send_to_peers(1, None, Message::DuringSync);
    }

    fn on_message(&mut self, _: NodeId, _: Message, _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.send_to_peers(1, None, Message::Synced);
    }
}

/// A counter that leaves its syncs to the host.
struct Plain(i64);

impl Node for Plain {
    type Workload = UniqueIds;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = i64;

    fn start((): &(), count: i64, _: &mut Context<'_, Self>) -> Self {
        Plain(count)
    }

    fn on_request(&mut self, _: Request, call: Call, ctx: &mut Context<'_, Self>) {
        ctx.reply(call, Response::GenerateOk { id: self.0.into() });
        self.0 += 1;
    }

    fn on_message(&mut self, _: NodeId, _: Message, _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &i64 {
        &self.0
    }
}

fn start_from(count: i64) -> Driver<Syncing> {
    Driver::start((), count, NodeId(0), Members::all(2), 1, Time::ZERO)
}

#[test]
fn only_the_effects_that_follow_a_sync_wait_for_its_store() {
    let mut driver = start_from(10);
    driver.request(7, Request::Generate, Time::ZERO);
    let mut actions: Vec<_> = std::iter::from_fn(|| driver.next_action()).collect();
    driver.fire_timers(Time::ZERO);
    actions.extend(driver.next_action());

    let is_in_order = matches!(
        actions[..],
        [
            Action::Send(_, Message::BeforeSync),
            Action::Store(11),
            Action::Reply(7, Ok(_)),
            Action::Send(_, Message::DuringSync),
            Action::Store(12),
            Action::Send(_, Message::Synced),
        ]
    );

    assert!(is_in_order, "{actions:?}");
}

#[test]
fn each_background_sync_fires_its_timer() {
    let mut driver = start_from(0);
    for call in 0..2 {
        driver.request(call, Request::Generate, Time::ZERO);
    }
    while driver.next_action().is_some() {}

    driver.fire_timers(driver.next_timer().unwrap());
    let actions = std::iter::from_fn(|| driver.next_action());
    assert_eq!(actions.filter(|action| matches!(action, Action::Send(_, Message::Synced))).count(), 2);
}

/// A node that counts the three inputs from which it can tell that a sync has ended.
struct Waiting(u32);

impl Node for Waiting {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = UniqueIds;
    type Config = ();
    type Message = Message;
    type Timer = u64;
    type Durable = i64;

    fn start((): &(), _: i64, _: &mut Context<'_, Self>) -> Self {
        Waiting(0)
    }

    fn on_request(&mut self, _: Request, call: Call, ctx: &mut Context<'_, Self>) {
        ctx.start_sync(&1, u64::MAX);
        ctx.sync(&1);
        ctx.send(ctx.me(), Message::Synced);
        ctx.set_timer(call.number(), Span::ZERO);
    }

    fn on_message(&mut self, _: NodeId, _: Message, _: &mut Context<'_, Self>) {
        self.0 += 1;
    }

    fn on_timer(&mut self, _: u64, _: &mut Context<'_, Self>) {
        self.0 += 1;
    }
}

#[test]
fn a_sync_ends_after_its_own_store_and_does_not_wait_for_later_ones() {
    let mut driver = Driver::<Waiting>::start((), 0, NodeId(0), Members::all(1), 1, Time::ZERO);
    driver.request(0, Request::Generate, Time::ZERO);
    driver.fire_timers(Time::ZERO);
    assert!(matches!(driver.next_action(), Some(Action::Store(1))));
    driver.fire_timers(Time::ZERO);
    assert_eq!(driver.node().0, 0);

    assert!(driver.next_action().is_none());
    driver.request(1, Request::Generate, Time::ZERO);
    driver.fire_timers(Time::ZERO);
    assert_eq!(driver.node().0, 3);
}

#[test]
fn a_loop_that_fires_all_due_timers_before_any_action_ends() {
    let mut driver = Driver::<Waiting>::start((), 0, NodeId(0), Members::all(1), 1, Time::ZERO);
    driver.request(0, Request::Generate, Time::ZERO);
    driver.fire_timers(Time::ZERO);
    assert!(driver.next_timer() > Some(Time::ZERO));

    while driver.next_action().is_some() {}
    assert_eq!(driver.next_timer(), Some(Time::ZERO));
}

#[test]
fn a_message_must_come_from_a_peer() {
    for sender in [NodeId(0), NodeId(2)] {
        assert_eq!(
            start_from(0).message(sender, Message::Synced, Time::ZERO),
            Err(InvalidMessage::Sender(sender))
        );
    }
}

/// An output that notes the type of each message, with the state that is in the file when the message leaves.
struct StateAtOutput<'a>(&'a Path, Vec<String>);

impl Write for StateAtOutput<'_> {
    fn write(&mut self, lines: &[u8]) -> io::Result<usize> {
        let file: serde_json::Value = serde_json::from_slice(&std::fs::read(self.0.join("state.json"))?)?;
        for line in str::from_utf8(lines).unwrap().lines() {
            let line: serde_json::Value = serde_json::from_str(line)?;
            self.1.push(format!("{} {}", line["body"]["type"].as_str().unwrap(), file["data"]["state"]));
        }
        Ok(lines.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn serve_one_request<N: Node<Config = ()>>() -> Vec<String> {
    let input = r#"{"src":"c0","dest":"n0","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0","n1"]}}
        {"src":"c0","dest":"n0","body":{"type":"generate","msg_id":2}}"#;
    let temporary = tempfile::tempdir().unwrap();
    let folder = DataFolder::open(temporary.path(), "counter").unwrap();
    let mut output = StateAtOutput(temporary.path(), Vec::new());
    serve_with_data(Stdio::new::<N>((), 1), folder, Box::new(input.as_bytes()), &mut output, &mut io::sink())
        .unwrap();
    output.1
}

#[test]
fn a_line_leaves_only_when_the_state_before_it_is_in_the_file() {
    assert_eq!(serve_one_request::<Plain>(), ["init_ok 0", "generate_ok 1"]);
    assert_eq!(
        serve_one_request::<Syncing>(),
        ["init_ok 0", "BeforeSync 0", "generate_ok 1", "DuringSync 1", "Synced 2"]
    );
}

/// Notes its clocks when it starts.
struct Clocks(Time, Time);

impl Node for Clocks {
    type Workload = crate::workload::echo::Echo;
    type Config = ();
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start((): &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.note(format_args!("{}", ctx.now().as_nanos()));
        Clocks(ctx.now(), ctx.monotonic_now())
    }

    fn on_request(&mut self, _: RequestOf<Self>, _: Call, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

#[test]
fn a_node_that_runs_for_real_has_the_wall_clock_of_the_system() {
    let year_2001 = Time::ZERO + Span::from_secs(1_000_000_000);
    let now = Time::from_nanos(5);
    let real = Driver::<Clocks>::start_with_system_clock((), (), NodeId(0), Members::all(1), 1, now);
    assert!(real.node().0 > year_2001 && real.node().1 == now);
    let manual = Driver::<Clocks>::start((), (), NodeId(0), Members::all(1), 1, now);
    assert_eq!(manual.node().0, now);

    let init =
        r#"{"src":"c0","dest":"n0","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]}}"#;
    let mut log = Vec::new();
    serve(Stdio::new::<Clocks>((), 1), Box::new(init.as_bytes()), &mut io::sink(), &mut log).unwrap();
    assert!(Time::from_nanos(String::from_utf8(log).unwrap().trim().parse().unwrap()) > year_2001);
}

#[test]
fn a_node_with_a_durable_state_is_served_without_a_folder_only_on_request() {
    let run = |host| serve(host, Box::new(io::empty()), &mut io::sink(), &mut io::sink());
    let error = run(Stdio::new::<Waiting>((), 1)).unwrap_err();
    assert!(error.to_string().contains("a restart would lose"), "{error}");
    run(Stdio::new::<Waiting>((), 1).in_memory()).unwrap();
}
