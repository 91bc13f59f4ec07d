//! The rules of the simulated network, of faults and of clients, as a table of tests.
//!
//! A [`Probe`] is a node that only follows the requests of clients. A [`Transcript`] has one line per event.
//! Each test gives a network, faults and requests, and the lines that must follow. Networks and faults are
//! written as in a scenario file. Only the public API is used.

use std::collections::BTreeSet;
use std::str::FromStr;

use rumormill::id::ClientId;
use rumormill::node::{Call, Context, Interface, Node};
use rumormill::sim::fault::Fault;
use rumormill::sim::{Cause, Counters, Digest, Envelope, Observer, TraceEvent};
use rumormill::time::{Span, Time};
use rumormill::workload::{Operation, Outcome, Phase, ReadOrWrite};
use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::sim::{RunOutcome, Setup, Sim};
use rumormill_node::id::{Members, NodeId};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

mod clocks;
mod maelstrom;
mod unequal;

// ---- the node

/// A request to a probe.
/// It answers all but `Hold` at once, with the count on its disk, or with its clock in milliseconds.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Ask {
    Count,
    /// Increments the count on disk.
    Add,
    /// Is never answered.
    Hold,
    /// Sends the notes from `first` to `last`.
    Send {
        to: NodeId,
        first: u32,
        last: u32,
    },
    /// Sends note 1 to all other nodes.
    Shout,
    Set {
        timer: u8,
        after: Span,
    },
    Cancel {
        timer: u8,
    },
    Clock,
}

/// A note that is returned to its sender, without end.
const RETURNED: u32 = 0;
/// A note that is forwarded to all nodes, without end.
const FORWARDED: u32 = u32::MAX;

#[derive(Debug)]
struct Probe {
    count: u64,
    held: Vec<Call>,
}

impl Interface for Probe {
    type Request = Ask;
    type Response = u64;
    /// The count that a probe finds on its disk when it starts, unless it is 0.
    type Event = u64;
}

impl Node for Probe {
    type Config = ();
    type Workload = Probe;
    type Message = u32;
    type Timer = u8;
    type Durable = u64;

    fn start((): &(), count: u64, ctx: &mut Context<'_, Probe>) -> Probe {
        if count > 0 {
            ctx.emit(count);
        }
        Probe { count, held: Vec::new() }
    }

    fn on_request(&mut self, ask: Ask, call: Call, ctx: &mut Context<'_, Probe>) {
        match ask {
            Ask::Count => {}
            Ask::Add => self.count += 1,
            Ask::Hold => return self.held.push(call),
            Ask::Send { to, first, last } => {
                for note in first..=last {
                    ctx.send(to, note);
                }
            }
            Ask::Shout => {
                for peer in ctx.neighbours().iter() {
                    ctx.send(peer, 1);
                }
            }
            Ask::Set { timer, after } => ctx.set_timer(timer, after),
            Ask::Cancel { timer } => ctx.cancel_timer(timer),
            Ask::Clock => return ctx.reply(call, (ctx.now() - Time::ZERO).as_millis()),
        }
        ctx.reply(call, self.count);
    }

    fn on_message(&mut self, from: NodeId, note: u32, ctx: &mut Context<'_, Probe>) {
        match note {
            RETURNED => ctx.send(from, RETURNED),
            FORWARDED => {
                for peer in ctx.neighbours().iter() {
                    ctx.send(peer, FORWARDED);
                }
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, _: u8, _: &mut Context<'_, Probe>) {}

    fn durable(&self) -> &u64 {
        &self.count
    }
}

// ---- the transcript

/// The second word of each line.
const KINDS: [&str; 19] = [
    "begin", "end", "boot", "start", "crash", "wipe", "pause", "resume", "ask", "serve", "unheard", "unread",
    "answer", "late", "expire", "deliver", "drop", "timer", "disk",
];

#[derive(Debug, Default)]
struct Transcript {
    lines: Vec<String>,
    arrivals: Vec<Arrival>,
}

/// A message that was delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Arrival {
    way: Envelope,
    note: u32,
    at: Time,
}

impl Observer for Transcript {
    fn see(&mut self, at: Time, record: &TraceEvent<'_>) {
        if let TraceEvent::Deliver(way, note) = record {
            self.arrivals.push(Arrival { way: *way, note: note.body().parse().unwrap(), at });
        }
        // It belongs to the crash before it, and has no line of its own.
        if !matches!(record, TraceEvent::PauseEnds(_)) {
            self.lines.push(format!("{at} {}", line(record)));
        }
    }
}

fn line(record: &TraceEvent<'_>) -> String {
    match record {
        TraceEvent::FaultBegins(fault, _) => format!("begin {fault}"),
        TraceEvent::FaultEnds(fault, _) => format!("end {fault}"),
        TraceEvent::Start(node, 0) => format!("boot {node}"),
        TraceEvent::Start(node, life) => format!("start {node} life {life}"),
        TraceEvent::Crash(node) => format!("crash {node}"),
        TraceEvent::Wipe(node) => format!("wipe {node}"),
        TraceEvent::Pause(node) => format!("pause {node}"),
        TraceEvent::Resume(node) => format!("resume {node}"),
        TraceEvent::Invoke(_, client, node, ..) => format!("ask {client}>{node}"),
        TraceEvent::Request(_, client, node) => format!("serve {client}>{node}"),
        TraceEvent::RequestDropped(_, client, node) => format!("unheard {client}>{node}"),
        TraceEvent::RequestUnread(_, client, node) => format!("unread {client}>{node}"),
        TraceEvent::Response(_, client, node, Ok(count)) => format!("answer {client}<{node} {count:?}"),
        TraceEvent::Late(_, client, node) => format!("late {client}<{node}"),
        TraceEvent::TimedOut(_, client, node) => format!("expire {client}<{node}"),
        TraceEvent::Deliver(way, note) => format!("deliver {}>{} m{note:?}", way.src, way.dst),
        TraceEvent::Drop(way, why, note) => format!("drop {}>{} m{note:?} {}", way.src, way.dst, cause(*why)),
        TraceEvent::Timer(node, timer) => format!("timer {node} t{timer:?}"),
        TraceEvent::Event(node, count) => format!("disk {node} {count:?}"),
        other => panic!("no line is written for {other:?}"),
    }
}

fn cause(cause: Cause) -> String {
    match cause {
        Cause::Cut(fault) => format!("cut {fault}"),
        Cause::Down => "down".into(),
        Cause::CrashedWhilePaused => "crashed".into(),
        Cause::Absent => "absent".into(),
        Cause::Unread => "unread".into(),
        Cause::UnderWay => "under_way".into(),
        _ => "lost".into(),
    }
}

// ---- a run and its result

/// A run with a storm of 60 s. Each request comes from a client of its own, unless the test names clients.
struct Case(Setup<Probe>);

impl Case {
    fn new(nodes: u32) -> Case {
        Case(Setup { storm_end: parse("60s"), end: parse("60s"), ..Setup::new(17, nodes, ()) })
    }

    /// Changes any other setting.
    fn with(mut self, change: impl FnOnce(&mut Setup<Probe>)) -> Case {
        change(&mut self.0);
        self
    }

    fn network(self, network: Value) -> Case {
        self.with(|setup| setup.network = serde_json::from_value(network).expect("a network"))
    }

    /// Sets a constant latency for all messages.
    fn latency(self, constant: &str) -> Case {
        self.network(json!({ "latency": { "constant": constant } }))
    }

    fn fault(self, interval: &str, kind: Value) -> Case {
        self.with(|setup| setup.faults.push(fault(interval, kind)))
    }

    /// Adds requests, separated by semicolons; see [`parse_request`].
    fn requests(self, requests: &str) -> Case {
        requests.split(';').fold(self, |case, text| {
            case.with(|setup| {
                setup.operations.push(parse_request(text.trim(), setup.operations.len() as u32))
            })
        })
    }

    /// Lets each node send to all others every 100 ms, for eight seconds.
    fn traffic(self) -> Case {
        let nodes = self.0.members.id_count();
        let shouts =
            (1..80).flat_map(|tenth| (0..nodes).map(move |node| format!("{}ms n{node} shout", tenth * 100)));
        shouts.fold(self, |case, shout| case.requests(&shout))
    }

    fn run(self) -> Finished {
        let mut transcript = Transcript::default();
        let mut sim = Sim::new(self.0, ()).with_observer(&mut transcript);
        let stop = sim.run();
        let digest = sim.digest();
        let counters = sim.counters();
        let history = sim.history().iter();
        let outcomes = history
            .map(|it| format!("{} {} {}", it.client, outcome_name(&it.outcome), it.completed.at))
            .collect();

        drop(sim);
        Finished { stop, digest, counters, outcomes, transcript }
    }
}

/// Parses a time, a duration or a node.
fn parse<T: FromStr>(text: &str) -> T {
    text.parse().ok().unwrap_or_else(|| panic!("`{text}` cannot be read"))
}

/// Creates a fault that lasts "from..to", or "from.." to the end of the storm.
fn fault(interval: &str, kind: Value) -> Fault {
    let (from, to) = interval.split_once("..").expect("an interval");
    let at = parse(from);
    let lasts = (!to.is_empty()).then(|| parse::<Time>(to) - parse(from));
    Fault { at, lasts, fault: serde_json::from_value(kind).expect("a fault") }
}

/// Parses "1s n0>n1 m3", "1s n0>n1 m1..m9", "1s n0 set t1 2s", "1s n0 cancel t1" or "1s n0 count" (add, hold,
/// shout, clock). A client may come first. A question mark at the end makes the request a read.
fn parse_request(text: &str, turn: u32) -> Operation<Ask> {
    let effect = if text.ends_with('?') { ReadOrWrite::Reads } else { ReadOrWrite::Changes };
    let words: Vec<&str> = text.trim_end_matches('?').split(' ').collect();
    let number = |name: &str| name[1..].parse().expect("a name ends in a number");
    let (client, words) = match words[0].strip_prefix('c') {
        Some(client) => (parse(client), &words[1..]),
        None => (turn, &words[..]),
    };
    let (node, to) = words[1].split_once('>').unwrap_or((words[1], "nobody"));
    let request = match words[2..] {
        ["count"] => Ask::Count,
        ["add"] => Ask::Add,
        ["hold"] => Ask::Hold,
        ["shout"] => Ask::Shout,
        ["clock"] => Ask::Clock,
        ["set", timer, after] => Ask::Set { timer: number(timer) as u8, after: parse(after) },
        ["cancel", timer] => Ask::Cancel { timer: number(timer) as u8 },
        [notes] => {
            let (first, last) = notes.split_once("..").unwrap_or((notes, notes));
            Ask::Send { to: parse(to), first: number(first), last: number(last) }
        }
        _ => panic!("`{text}` asks nothing"),
    };

    let at = parse(words[0]);
    let client = ClientId(client);
    let node = parse(node);
    Operation { at, client, node, request, effect, phase: Phase::Storm }
}

fn outcome_name(outcome: &Outcome<u64>) -> &'static str {
    match outcome {
        Outcome::Open => "open",
        Outcome::Ok(_) => "ok",
        Outcome::Fail(_) => "fail",
        Outcome::Info(_) => "info",
    }
}

// ---- the result

struct Finished {
    stop: RunOutcome,
    digest: Digest,
    counters: Counters,
    /// The client, outcome and time of each operation, in the order of requests.
    outcomes: Vec<String>,
    transcript: Transcript,
}

impl Finished {
    fn lines(&self) -> impl Iterator<Item = &str> {
        self.transcript.lines.iter().map(String::as_str)
    }

    /// Rounds all times down to milliseconds, because pipes and handlers take less.
    fn in_whole_millis(mut self) -> Finished {
        for line in &mut self.transcript.lines {
            let at = instant(line);
            let whole = Time::from_nanos(at.as_nanos() / 1_000_000 * 1_000_000);
            *line = line.replacen(&at.to_string(), &whole.to_string(), 1);
        }
        self
    }

    /// Returns the lines of these kinds. "serve@n1" selects those that concern n1 or are addressed to it.
    fn lines_of(&self, kinds: &str) -> Vec<&str> {
        let kinds = kinds.split(' ').map(|kind| kind.split_once('@').unwrap_or((kind, "")));
        let kinds: Vec<(&str, &str)> = kinds.collect();
        assert!(kinds.iter().all(|(kind, _)| KINDS.contains(kind)), "{kinds:?} are not all kinds of lines");
        let wanted = |line: &&str| {
            let mut words = line.split(' ').skip(1);
            let word = words.next().unwrap_or("");
            let ends = words.next().unwrap_or("");
            kinds.iter().any(|(kind, node)| word == *kind && ends.ends_with(node))
        };

        self.lines().filter(wanted).collect()
    }

    /// Checks that the lines of these kinds are exactly the expected ones. A # begins a remark.
    #[track_caller]
    fn assert_log(self, kinds: &str, expected: &str) -> Finished {
        let rows = expected.lines().map(|row| row.split('#').next().unwrap_or(row).trim());
        let rows: Vec<&str> = rows.filter(|row| !row.is_empty()).collect();
        assert_eq!(self.lines_of(kinds), rows, "{kinds}");
        self
    }

    /// Returns the messages that were sent at this time on this link, in the order of arrival.
    fn arrivals(&self, sent: &str, link: &str) -> Vec<Arrival> {
        let on =
            |it: &&Arrival| it.way.sent == parse(sent) && format!("{}>{}", it.way.src, it.way.dst) == link;
        self.transcript.arrivals.iter().filter(on).copied().collect()
    }

    /// Returns the latencies of these messages, in the order of sending.
    fn latencies(&self, sent: &str, link: &str) -> Vec<Span> {
        let mut arrivals = self.arrivals(sent, link);
        arrivals.sort_by_key(|it| it.note);
        arrivals.iter().map(|it| it.at - it.way.sent).collect()
    }
}

fn notes(arrivals: &[Arrival]) -> Vec<u32> {
    arrivals.iter().map(|it| it.note).collect()
}

fn instant(line: &str) -> Time {
    parse(line.split(' ').next().expect("a line begins with its instant"))
}

/// Returns from which nodes each node receives messages during the fault, including itself.
fn senders_by_node(nodes: u32, fault: Fault) -> Vec<BTreeSet<u32>> {
    let case = Case::new(nodes).with(|setup| setup.faults.push(fault));
    let ran = (0..nodes).fold(case, |case, node| case.requests(&format!("5s n{node} shout"))).run();
    let mut heard: Vec<BTreeSet<u32>> = (0..nodes).map(|node| BTreeSet::from([node])).collect();
    for Arrival { way, .. } in ran.transcript.arrivals {
        heard[way.dst.index()].insert(way.src.0);
    }
    heard
}

/// Returns the same as digits, one word per node.
fn reachability(nodes: u32, kind: Value) -> String {
    let digits = |set: &BTreeSet<u32>| set.iter().map(u32::to_string).collect::<String>();
    senders_by_node(nodes, fault("1s..9s", kind)).iter().map(digits).collect::<Vec<_>>().join(" ")
}

fn draw_fault(kind: &str, nodes: u32, seed: u64) -> Fault {
    fault("1s..9s", json!({ "partition": kind })).resolve(seed, &Members::all(nodes), 0)
}

// ---- latency, loss, duplicates and order

#[test]
fn each_message_has_its_own_latency_within_the_bounds() {
    for (latency, least, mean, most, distinct) in [
        (json!({ "constant": "20ms" }), "20ms", "20ms", "20ms", 1),
        (json!({ "uniform": { "min": "10ms", "max": "30ms" } }), "10ms", "20ms", "30ms", 990),
        (json!({ "uniform": { "min": "19999999ns", "max": "20ms" } }), "19999999ns", "20ms", "20ms", 2),
        (json!({ "exponential": { "mean": "20ms" } }), "0s", "20ms", "740ms", 990),
        (json!({ "lognormal": { "median": "20ms", "sigma": 0.5 } }), "270us", "22.663ms", "1460ms", 990),
    ] {
        let case = Case::new(3).network(json!({ "latency": &latency }));
        let ran = case.requests("1s n0>n1 m1..m1000; 1s n0>n2 m1..m1000; 2s n0>n1 m1..m1000").run();
        let all = ran.latencies("1s", "n0>n1");
        let least: Span = parse(least);
        let mean: Span = parse(mean);
        let most: Span = parse(most);
        assert!(all.len() == 1_000 && all.iter().all(|it| (least..=most).contains(it)), "{latency}: {all:?}");

        let ratio = all.iter().map(|it| it.as_secs_f64()).sum::<f64>() / 1e3 / mean.as_secs_f64();
        assert!((0.93..1.07).contains(&ratio), "{latency}: the mean is {ratio} times what it should be");
        assert!(all.iter().collect::<BTreeSet<_>>().len() >= distinct, "{latency}: {all:?}");
        for other in [ran.latencies("1s", "n0>n2"), ran.latencies("2s", "n0>n1")] {
            assert_eq!(all == other, distinct == 1, "{latency}: other links and instants draw others");
        }
    }
}

#[test]
fn loss_is_decided_when_a_message_is_sent() {
    let lost = |loss: f64| {
        let network = json!({ "latency": { "constant": "1s" }, "loss": loss });
        let ran = Case::new(2).network(network).requests("1s n0>n1 m1..m1000").run();
        assert_eq!(ran.counters.lost + ran.counters.delivered, 1_000);
        ran.lines_of("drop").into_iter().map(str::to_owned).collect::<BTreeSet<String>>()
    };

    let few = lost(0.2);
    let more = lost(0.4);
    assert!(
        (150..250).contains(&few.len()) && (340..460).contains(&more.len()),
        "{} {}",
        few.len(),
        more.len()
    );

    assert!(
        few.iter().all(|line| line.starts_with("1.000s drop n0>n1 m") && line.ends_with(" lost")),
        "{few:?}"
    );

    assert!(few.is_subset(&more), "a higher loss loses the same messages and more");
    assert_eq!((lost(0.0).len(), lost(1.0).len()), (0, 1_000));
}

#[test]
fn each_copy_of_a_duplicate_has_its_own_latency() {
    let of = |duplicate: f64| {
        let latency = json!({ "uniform": { "min": "10ms", "max": "30ms" } });
        let case = Case::new(2).network(json!({ "latency": latency, "duplicate": duplicate }));
        case.requests("1s n0>n1 m1..m1000").run()
    };
    let all = of(1.0);
    let some = of(0.3).counters;
    let latencies = all.latencies("1s", "n0>n1");
    assert_eq!((all.counters.sent, all.counters.duplicated, all.counters.delivered), (1_000, 1_000, 2_000));
    assert!(latencies.chunks(2).all(|twice| twice[0] != twice[1]), "{latencies:?}");
    assert!((250..350).contains(&some.duplicated) && some.delivered == 1_000 + some.duplicated, "{some:?}");
}

#[test]
fn each_copy_of_a_duplicate_is_dropped_if_its_link_is_cut_on_arrival() {
    let network = json!({ "latency": { "uniform": { "min": "1s", "max": "3s" } }, "duplicate": 1.0 });
    let case = Case::new(2).network(network).fault("3s..4s", json!({ "partition": [["n0"], ["n1"]] }));
    let ran = case.requests("1s n0>n1 m1..m20").run();
    let arrived = notes(&ran.arrivals("1s", "n0>n1"));
    assert_eq!(ran.counters.delivered + ran.counters.cut, 40);
    let once = (1..=20).filter(|note| arrived.iter().filter(|other| *other == note).count() == 1);
    assert!(once.count() > 5, "of some messages one copy is dropped and the other not: {arrived:?}");
}

#[test]
fn a_fifo_link_delays_only_messages_that_would_overtake() {
    let of = |order: &str| {
        let latency = json!({ "uniform": { "min": "10ms", "max": "90ms" } });
        let case = Case::new(3).network(json!({ "latency": latency, "order": order }));
        case.requests("1s n0>n1 m1..m50; 1.02s n0>n1 m51..m60; 1s n2>n1 m1..m50").run()
    };
    let any = of("any");
    let fifo = of("fifo");

    for link in ["n0>n1", "n2>n1"] {
        assert!(!notes(&any.arrivals("1s", link)).is_sorted());
        let mut latest = Span::ZERO;
        let held_back = any.latencies("1s", link).into_iter().map(|it| {
            latest = latest.max(it);
            latest
        });

        assert!(
            fifo.latencies("1s", link).into_iter().eq(held_back),
            "each comes once all before it have come"
        );
    }

    let over_both_instants: Vec<Arrival> =
        fifo.transcript.arrivals.iter().filter(|it| it.way.src == NodeId(0)).copied().collect();
    assert_eq!(notes(&over_both_instants), (1..=60).collect::<Vec<u32>>());
}

#[test]
fn a_fifo_link_keeps_its_order_despite_lower_latency_and_duplicates() {
    Case::new(2)
        .network(json!({ "order": "fifo" }))
        .fault("1s..2s", json!({ "link": { "latency": { "constant": "1s" } } }))
        .requests("1.5s n0>n1 m1; 2.1s n0>n1 m2")
        .run()
        .assert_log("deliver", "2.500s deliver n0>n1 m1\n 2.500s deliver n0>n1 m2");

    let network =
        json!({ "latency": { "exponential": { "mean": "1s" } }, "duplicate": 0.5, "order": "fifo" });
    let arrived =
        notes(&Case::new(2).network(network).requests("1s n0>n1 m1..m50").run().arrivals("1s", "n0>n1"));
    assert!(arrived.len() > 50 && arrived.is_sorted(), "{arrived:?}");
}

// ---- settings of single links

#[test]
fn later_link_settings_override_earlier_ones_by_field() {
    let wide = json!({ "from": ["n0"], "latency": { "constant": "200ms" } });
    let narrow = json!({ "from": ["n0"], "to": ["n2"], "latency": { "constant": "300ms" } });
    let deaf = json!({ "to": ["n2"], "loss": 1.0 });
    for (links, to_n1, to_n2) in [
        (json!([wide, narrow]), "1.200s deliver n0>n1 m1", "1.300s deliver n0>n2 m2"),
        (json!([narrow, wide]), "1.200s deliver n0>n1 m1", "1.200s deliver n0>n2 m2"),
        (json!([deaf, wide]), "1.200s deliver n0>n1 m1", "1.000s drop n0>n2 m2 lost"),
    ] {
        let case = Case::new(3).network(json!({ "latency": { "constant": "100ms" }, "links": links }));
        let ran = case.requests("1s n0>n1 m1; 1s n0>n2 m2; 1s n1>n0 m3").run();
        let lines: BTreeSet<&str> = ran.lines_of("deliver drop").into_iter().collect();
        assert_eq!(lines, BTreeSet::from([to_n1, to_n2, "1.100s deliver n1>n0 m3"]), "{links}");
    }
}

#[test]
fn a_link_fault_affects_messages_sent_during_it() {
    let to_n1 = |latency: &str| json!({ "link": { "to": ["n1"], "latency": { "constant": latency } } });
    let permanent = json!({ "from": ["n0"], "latency": { "constant": "100ms" } });
    Case::new(2)
        .network(json!({ "links": [permanent] }))
        .fault("3s..5s", to_n1("300ms"))
        .fault("2s..4s", to_n1("400ms"))
        .requests("1.99s n0>n1 m1; 2s n0>n1 m2; 3s n0>n1 m3; 3s n1>n0 m4; 4s n0>n1 m5; 5s n0>n1 m6")
        .run()
        .assert_log(
            "deliver",
            "2.090s deliver n0>n1 m1
             2.400s deliver n0>n1 m2
             3.000s deliver n1>n0 m4
             3.400s deliver n0>n1 m3    # of the fault later in the file, though it began first
             4.300s deliver n0>n1 m5
             5.100s deliver n0>n1 m6",
        );
}

#[test]
fn a_link_fault_changes_loss_and_duplication() {
    Case::new(2)
        .fault("1s..2s", json!({ "link": { "loss": 1.0 } }))
        .fault("3s..4s", json!({ "link": { "from": ["n0"], "duplicate": 1.0 } }))
        .requests("1s n0>n1 m1; 2s n0>n1 m2; 3s n0>n1 m3; 3s n1>n0 m4")
        .run()
        .assert_log(
            "deliver drop",
            "1.000s drop n0>n1 m1 lost
             2.000s deliver n0>n1 m2
             3.000s deliver n0>n1 m3
             3.000s deliver n0>n1 m3
             3.000s deliver n1>n0 m4",
        );
}

// ---- partitions

#[test]
fn a_cut_link_drops_messages_only_on_arrival() {
    Case::new(2)
        .latency("1s")
        .fault("2s..4s", json!({ "partition": [["n0"], ["n1"]] }))
        .requests("0.999s n0>n1 m1; 1s n0>n1 m2; 2s n1>n0 m3; 2.999s n0>n1 m4; 3s n0>n1 m5; 3.5s n1>n0 m6")
        .run()
        .assert_log(
            "begin end deliver drop",
            "1.999s deliver n0>n1 m1
             2.000s begin 0
             2.000s drop n0>n1 m2 cut 0    # sent before it, due when it begins
             3.000s drop n1>n0 m3 cut 0
             3.999s drop n0>n1 m4 cut 0
             4.000s end 0
             4.000s deliver n0>n1 m5       # sent during it, due when it ends
             4.500s deliver n1>n0 m6",
        );
}

#[test]
fn a_link_is_cut_until_no_fault_cuts_it() {
    Case::new(2)
        .fault("1s..3s", json!({ "partition": [["n0"], ["rest"]] }))
        .fault("2s..4s", json!({ "cut": { "from": ["n0"], "to": ["n1"] } }))
        .requests("1.5s n0>n1 m1; 2.5s n0>n1 m2; 3.5s n0>n1 m3; 4.5s n0>n1 m4")
        .requests("1.5s n1>n0 m1; 2.5s n1>n0 m2; 3.5s n1>n0 m3; 4.5s n1>n0 m4")
        .run()
        .assert_log(
            "deliver drop",
            "1.500s drop n0>n1 m1 cut 0
             1.500s drop n1>n0 m1 cut 0
             2.500s drop n0>n1 m2 cut 0
             2.500s drop n1>n0 m2 cut 0
             3.500s drop n0>n1 m3 cut 1
             3.500s deliver n1>n0 m3
             4.500s deliver n0>n1 m4
             4.500s deliver n1>n0 m4",
        );
}

#[test]
fn partitions_cuts_and_rings_cut_the_right_links() {
    for (kind, heard_by_each) in [
        (json!({ "partition": [["n0..n1"], ["rest"]] }), "01 01 234 234 234"),
        (json!({ "partition": [["rest"], ["n1"], ["n3"]] }), "024 1 024 3 024"),
        (json!({ "partition": [["n0..n1"], ["n2..n3"]] }), "014 014 234 234 01234"), // n4 is in no group
        (json!({ "partition": [["n0", "n4"], ["n1"]] }), "0234 123 01234 01234 0234"),
        (json!({ "cut": { "from": ["n0", "n2"], "to": ["n1..n2"] } }), "01234 134 1234 01234 01234"),
        (json!({ "partition": { "ring": ["n4", "n0..n3"] } }), "014 012 123 234 034"),
        (json!({ "partition": { "ring": ["n2", "n0", "n3", "n1"] } }), "0234 1234 0124 0134 01234"),
        (json!({ "partition": { "ring": ["n0", "n1", "n2"] } }), "0234 0134 1234 01234 01234"),
        (json!({ "partition": { "ring": ["n0", "n1"] } }), "01234 01234 01234 01234 01234"),
    ] {
        assert_eq!(reachability(5, kind.clone()), heard_by_each, "{kind}");
    }
}

#[test]
fn in_a_random_ring_each_node_sees_a_different_majority() {
    let mut unlike = Vec::new();
    for nodes in 3..=30 {
        let sees = senders_by_node(nodes, draw_fault("ring", nodes, u64::from(nodes)));
        let majority = sees.iter().all(|seen| 2 * seen.len() > sees.len());
        let back =
            |node: u32, seen: &BTreeSet<u32>| seen.iter().all(|other| sees[*other as usize].contains(&node));
        let symmetric = (0..).zip(&sees).all(|(node, seen)| back(node, seen));
        let distinct = sees.iter().collect::<BTreeSet<_>>().len() == sees.len();

        // If the number of nodes and the number of peers for a majority are both odd, one node has one peer
        // more.
        let surplus = sees.iter().map(BTreeSet::len).sum::<usize>() - sees.len() * (sees.len() / 2 + 1);
        let bare = surplus == usize::from(nodes > 3 && nodes % 4 == 3);
        if !(majority && bare && symmetric == (nodes > 3) && distinct) {
            unlike.push((nodes, sees));
        }
    }

    assert!(unlike.is_empty(), "these see no majority of their own: {unlike:?}");
}

#[test]
fn random_partitions_have_the_named_shape() {
    for (kind, nodes, heard_by_each) in [
        ("halves", 6, vec![3; 6]),
        ("halves", 7, vec![3, 3, 3, 4, 4, 4, 4]),
        ("isolate-one", 5, vec![1, 4, 4, 4, 4]),
        ("minority-third", 3, vec![1, 2, 2]),
        ("minority-third", 6, vec![1, 5, 5, 5, 5, 5]),
        ("minority-third", 7, vec![2, 2, 5, 5, 5, 5, 5]),
        ("bridge", 5, vec![3, 3, 3, 3, 5]), // the bridge is in both halves
        ("bridge", 6, vec![3, 3, 4, 4, 4, 6]),
        ("ring", 5, vec![3; 5]),
    ] {
        for seed in 0..5 {
            let mut sizes: Vec<usize> =
                senders_by_node(nodes, draw_fault(kind, nodes, seed)).iter().map(BTreeSet::len).collect();
            sizes.sort_unstable();
            assert_eq!(sizes, heard_by_each, "{kind} of {nodes}");
        }
    }
}

#[test]
fn a_random_partition_depends_only_on_the_seed() {
    let whole = Members::all(9);
    let fewer = Members::all(9).without(&parse("n2..n3"));
    for kind in ["halves", "isolate-one", "minority-third", "bridge", "ring"] {
        let it = json!({ "partition": kind });
        let longer = fault("1s..", json!({ "partition": kind }));
        let it = fault("1s..9s", it);
        let drawn = |seed| it.resolve(seed, &whole, 0).fault;
        assert_eq!(drawn(3), drawn(3), "{kind}");
        assert_eq!(drawn(3), it.resolve(3, &fewer, 0).fault, "{kind}: taking nodes out moves nobody else");
        assert_eq!(drawn(3), longer.resolve(3, &whole, 0).fault, "{kind}: its length is no part of the draw");

        let kinds: Vec<FaultKind> = (0..20).map(drawn).collect();
        assert!(kinds.iter().any(|other| *other != kinds[0]), "{kind}: other seeds, other groups");
        assert!(
            (0..20).any(|seed| drawn(seed) != it.resolve(seed, &whole, 1).fault),
            "{kind}: a twin is drawn anew"
        );
    }
}

#[test]
fn links_of_clients_have_no_loss_and_no_partitions() {
    Case::new(2)
        .network(json!({ "loss": 1.0, "duplicate": 1.0, "latency": { "constant": "9s" } }))
        .fault("1s..", json!({ "partition": [["n0"], ["n1"]] }))
        .requests("2s n0 count; 2s n1 add")
        .run()
        .assert_log("answer", "2.000s answer c0<n0 0\n 2.000s answer c1<n1 1");
}

// ---- the order of events at the same time

#[test]
fn at_the_same_time_faults_begin_and_end_before_other_events() {
    Case::new(2)
        .latency("1s")
        .fault("2s..3s", json!({ "crash": ["n1"] }))
        .requests("1s n0>n1 m1; 1s n1 set t1 1s; 2s n1 count; 2s n0>n1 m2; 3s n1 count")
        .run()
        .assert_log(
            "crash start deliver drop timer unheard serve@n1",
            "1.000s serve c1>n1
             2.000s crash n1
             2.000s drop n0>n1 m1 down
             2.000s unheard c2>n1
             3.000s start n1 life 1
             3.000s deliver n0>n1 m2
             3.000s serve c4>n1",
        );
}

#[test]
fn at_the_same_time_faults_begin_before_others_end() {
    Case::new(3)
        .fault("2s..3s", json!({ "crash": ["n1"] }))
        .fault("1s..2s", json!({ "crash": ["n2"] }))
        .fault("2s..3s", json!({ "pause": ["n0"] }))
        .run()
        .assert_log(
            "begin end crash pause",
            "1.000s begin 1
             1.000s crash n2
             2.000s begin 0
             2.000s crash n1
             2.000s begin 2
             2.000s pause n0
             2.000s end 1
             3.000s end 0
             3.000s end 2",
        );
}

#[test]
fn deliveries_and_timers_of_the_same_time_keep_the_order_of_requests() {
    Case::new(2)
        .latency("1s")
        .requests("0.5s n1 set t1 1.5s; 1s n0>n1 m1; 1.5s n1 set t2 0.5s")
        .run()
        .assert_log(
            "deliver timer",
            "2.000s timer n1 t1
             2.000s deliver n0>n1 m1
             2.000s timer n1 t2",
        );
}

// ---- crashes

#[test]
fn a_crash_keeps_the_disk_and_a_wipe_loses_it() {
    let ran = Case::new(2)
        .fault("2s..3s", json!({ "crash": ["n0"] }))
        .fault("2s..3s", json!({ "wipe": ["n1"] }))
        .requests("1s n0 add; 1s n1 add; 4s n0 count; 4s n1 count")
        .run()
        .assert_log(
            "crash wipe start disk answer",
            "1.000s answer c0<n0 1
             1.000s answer c1<n1 1
             2.000s crash n0
             2.000s wipe n1
             3.000s start n0 life 1
             3.000s disk n0 1
             3.000s start n1 life 1
             4.000s answer c2<n0 1
             4.000s answer c3<n1 0",
        );

    let Counters { crashes, wipes, restarts, .. } = ran.counters;
    assert_eq!((crashes, wipes, restarts), (2, 1, 2), "a wipe takes its host down, too");
}

#[test]
fn a_crash_drops_the_timers() {
    Case::new(1)
        .fault("2s..3s", json!({ "crash": ["n0"] }))
        .requests("1s n0 set t1 3s; 1s n0 set t2 3s; 1s n0 set t3 1.5s; 3.5s n0 set t2 1s")
        .run()
        .assert_log(
            "crash start timer",
            "2.000s crash n0
             3.000s start n0 life 1
             4.500s timer n0 t2    # as the next life has set it",
        );
}

#[test]
fn only_the_last_setting_of_a_timer_counts() {
    let ran = Case::new(1)
        .requests("1s n0 set t1 1s; 1.5s n0 set t1 1s") // later
        .requests("1s n0 set t2 9s; 1.5s n0 set t2 0.3s") // earlier
        .requests("1s n0 set t3 1s; 1.5s n0 cancel t3")
        .requests("1s n0 set t4 1s; 1.5s n0 cancel t4; 1.6s n0 set t4 1s")
        .run()
        .assert_log(
            "timer",
            "1.800s timer n0 t2
             2.500s timer n0 t1
             2.600s timer n0 t4",
        );
    assert_eq!(ran.counters.timers, 3);
}

#[test]
fn messages_in_flight_arrive_after_their_sender_crashed() {
    Case::new(2)
        .network(json!({ "latency": { "constant": "1s" }, "client_latency": { "constant": "1s" } }))
        .fault("2s..9s", json!({ "wipe": ["n0"] }))
        .requests("0.5s n0>n1 m1")
        .run()
        .assert_log(
            "serve wipe deliver answer",
            "1.500s serve c0>n0
             2.000s wipe n0
             2.500s answer c0<n0 0
             2.500s deliver n0>n1 m1",
        );
}

#[test]
fn messages_to_a_crashed_host_are_dropped() {
    let ran = Case::new(2)
        .latency("1s")
        .fault("2s..4s", json!({ "crash": ["n1"] }))
        .requests("0.999s n0>n1 m1; 1s n0>n1 m2; 2.999s n0>n1 m3; 3s n0>n1 m4; 3s n1 count")
        .run()
        .assert_log(
            "deliver drop unheard",
            "1.999s deliver n0>n1 m1
             2.000s drop n0>n1 m2 down
             3.000s unheard c4>n1
             3.999s drop n0>n1 m3 down
             4.000s deliver n0>n1 m4",
        );
    assert_eq!((ran.counters.down, ran.counters.requests_dropped), (2, 1));
}

#[test]
fn a_host_restarts_when_its_last_crash_ends() {
    let outage = "1.000s crash n0\n 3.000s start n0 life 1\n 3.000s disk n0 1";
    let wiped = "1.000s crash n0\n 2.000s wipe n0\n 3.000s start n0 life 1";
    for (one, other, interval, lines) in [
        ("1s..2.5s", "crash", "2s..3s", outage),
        ("1s..2s", "crash", "2s..3s", outage),
        ("2s..3s", "crash", "1s..2s", outage),
        ("1s..3s", "crash", "2s..2.5s", outage),
        ("1s..3s", "wipe", "2s..2.5s", wiped),
        ("1s..2s", "wipe", "2s..3s", wiped),
    ] {
        let case =
            Case::new(1).fault(one, json!({ "crash": ["n0"] })).fault(interval, json!({ other: ["n0"] }));
        case.requests("0.5s n0 add").run().assert_log("crash wipe start disk", lines);
    }
}

#[test]
fn a_host_that_is_down_at_the_beginning_starts_later() {
    Case::new(2).fault("0s..1s", json!({ "crash": ["n1"] })).run().assert_log(
        "crash boot start",
        "0.000s crash n1
         0.000s boot n0
         1.000s boot n1",
    );
}

// ---- processes that are killed or suspended, as in Maelstrom

#[test]
fn a_killed_node_starts_with_its_disk_and_the_first_ten_messages() {
    let ran = Case::new(2)
        .latency("100ms")
        .fault("2s..4s", json!({ "kill": ["n1"] }))
        .requests("1s n1 add; 1s n1 set t1 2s; 2.5s n0>n1 m1..m12; 3.9s n0>n1 m13; 3s n1 count")
        .run()
        .assert_log(
            "crash start disk drop timer unheard",
            "2.000s crash n1
             2.600s drop n0>n1 m11 down
             2.600s drop n0>n1 m12 down
             3.000s unheard c4>n1
             4.000s start n1 life 1
             4.000s disk n1 1",
        );

    assert_eq!(notes(&ran.arrivals("2.5s", "n0>n1")), (1..=10).collect::<Vec<u32>>());
    assert!(ran.arrivals("2.5s", "n0>n1").iter().all(|it| it.at == parse("4s")));
    assert_eq!(
        notes(&ran.arrivals("3.9s", "n0>n1")),
        [13],
        "what comes after its start is no longer counted"
    );

    assert_eq!(ran.counters.down, 2);
}

#[test]
fn messages_to_a_killed_node_wait_until_all_its_faults_end() {
    for other in ["crash", "wipe", "kill", "pause", "suspend"] {
        for (one, two) in [("1s..3s", "2s..4s"), ("2s..4s", "1s..3s"), ("1s..4s", "2s..3s")] {
            let case =
                Case::new(2).fault(one, json!({ "kill": ["n1"] })).fault(two, json!({ other: ["n1"] }));
            let ran = case.requests("2.5s n0>n1 m1..m12").run();
            let arrivals = ran.arrivals("2.5s", "n0>n1");
            assert_eq!(arrivals.len(), 10, "{other} {one} {two}");
            assert!(arrivals.iter().all(|it| it.at == parse("4s")), "{other} {one} {two}");
        }
    }
}

#[test]
fn a_suspended_node_continues_with_the_first_ten_messages() {
    Case::new(2)
        .fault("2s..4s", json!({ "suspend": ["n1"] }))
        .requests("1s n1 set t1 2s; 2.5s n0>n1 m2..m12; 3s n1 count; 4s n0>n1 m13..m24")
        .run()
        .assert_log(
            "pause resume drop timer serve@n1 unread",
            "1.000s serve c0>n1
             2.000s pause n1
             2.500s drop n0>n1 m12 unread
             3.000s unread c2>n1
             4.000s resume n1
             4.000s timer n1 t1",
        );
}

#[test]
fn requests_to_a_killed_or_suspended_node_wait_with_the_messages() {
    for kind in ["kill", "suspend"] {
        let case = Case::new(2).fault("2s..4s", json!({ kind: ["n1"] }));
        let requests = ["2.1s n1 add", "2.2s n0>n1 m2..m9", "2.3s n1 count", "2.4s n1 count"];
        let ran = case.requests(&requests.join("; ")).run();
        let shown = ran.lines_of("serve@n1 unheard unread answer@n1 answer");
        let dropped = if kind == "kill" { "unheard" } else { "unread" };
        let expected = [
            "2.200s answer c1<n0 0".to_owned(),
            format!("2.400s {dropped} c3>n1"),
            "4.000s serve c0>n1".to_owned(),
            "4.000s serve c2>n1".to_owned(),
            "4.000s answer c0<n1 1".to_owned(),
            "4.000s answer c2<n1 1".to_owned(),
        ];

        assert_eq!(shown, expected, "{kind}");
        assert_eq!((ran.counters.requests_dropped, ran.counters.delivered), (1, 8), "{kind}");
    }
}

// ---- pauses

#[test]
fn a_resumed_host_gets_messages_and_timers_in_order() {
    let ran = Case::new(2)
        .latency("100ms")
        .fault("2s..4s", json!({ "pause": ["n1"] }))
        .requests(
            "1s n1 set t1 2s; 1s n1 set t2 3s; 2.4s n1 add; 1.9s n0>n1 m1; 1.8s n0>n1 m2; 2.4s n0>n1 m3",
        )
        .requests("3.1s n0>n1 m4; 3.9s n0>n1 m5; 4s n0>n1 m6")
        .run()
        .assert_log(
            "pause resume deliver timer serve@n1",
            "1.000s serve c0>n1
             1.000s serve c1>n1
             1.900s deliver n0>n1 m2
             2.000s pause n1
             4.000s resume n1
             4.000s deliver n0>n1 m1    # due at 2 s, when the pause begins
             4.000s serve c2>n1
             4.000s deliver n0>n1 m3
             4.000s timer n1 t1
             4.000s deliver n0>n1 m4
             4.000s timer n1 t2         # due at 4 s, when the pause is over
             4.000s deliver n0>n1 m5
             4.100s deliver n0>n1 m6",
        );
    assert_eq!(ran.counters.held, 5);
}

#[test]
fn overdue_timers_respect_changes_by_waiting_messages() {
    Case::new(1)
        .fault("2s..4s", json!({ "pause": ["n0"] }))
        .requests("1s n0 set t1 2s; 1s n0 set t2 2s; 1s n0 set t3 2s; 2.5s n0 set t1 1s; 2.5s n0 cancel t2")
        .run()
        .assert_log("timer", "4.000s timer n0 t3\n 5.000s timer n0 t1");
}

#[test]
fn a_message_that_waits_at_a_paused_host_is_not_dropped_by_later_partitions() {
    Case::new(2)
        .latency("1s")
        .fault("2s..6s", json!({ "pause": ["n1"] }))
        .fault("3s..8s", json!({ "partition": [["n0"], ["n1"]] }))
        .requests("1.5s n0>n1 m1; 2.5s n0>n1 m2")
        .run()
        .assert_log("deliver drop", "3.500s drop n0>n1 m2 cut 1\n 6.000s deliver n0>n1 m1");
}

#[test]
fn a_crash_drops_the_inbox_of_a_paused_host() {
    let ran = Case::new(2)
        .latency("1s")
        .fault("2s..6s", json!({ "pause": ["n1"] }))
        .fault("4s..5s", json!({ "crash": ["n1"] }))
        .requests("1s n1 set t1 2s; 2.5s n1 count; 2s n0>n1 m1; 3.5s n0>n1 m2; 4.5s n0>n1 m3")
        .run()
        .assert_log(
            "pause resume crash start deliver drop timer unheard",
            "2.000s pause n1
             4.000s crash n1
             4.000s unheard c1>n1
             4.000s drop n0>n1 m1 crashed
             4.500s drop n0>n1 m2 down
             6.000s resume n1
             6.000s start n1 life 1
             6.000s deliver n0>n1 m3",
        );
    assert_eq!((ran.counters.down, ran.counters.requests_dropped, ran.counters.crashes), (2, 1, 1));
}

#[test]
fn pauses_and_crashes_can_overlap() {
    for (pause, crash) in [
        ("1s..5s", "2s..3s"),
        ("1s..3s", "2s..5s"),
        ("2s..5s", "1s..3s"),
        ("2s..3s", "1s..5s"),
        ("1s..3s", "3s..5s"),
        ("3s..5s", "1s..3s"),
        ("1s..5s", "1s..5s"),
        ("0s..5s", "2s..3s"),
        ("2s..3s", "0s..5s"),
    ] {
        let pause = fault(pause, json!({ "pause": ["n0"] }));
        let crash = fault(crash, json!({ "crash": ["n0"] }));
        for faults in [[&pause, &crash], [&crash, &pause]] {
            let case = Case::new(1).with(|setup| setup.faults = faults.map(Fault::clone).to_vec());
            let ran = case.requests("4.5s n0 count; 5s n0 count").run();
            let up: Vec<Time> =
                ran.lines_of("boot start").into_iter().map(instant).filter(|at| *at > parse("0s")).collect();
            assert_eq!(up, [parse::<Time>("5s")], "{faults:?}");
            assert!(ran.lines_of("answer").contains(&"5.000s answer c1<n0 0"), "{faults:?}");
        }
    }
}

#[test]
fn a_node_that_waits_for_its_restart_cannot_crash_again() {
    let ran = Case::new(1)
        .fault("1s..6s", json!({ "pause": ["n0"] }))
        .fault("2s..3s", json!({ "crash": ["n0"] }))
        .fault("4s..5s", json!({ "crash": ["n0"] }))
        .run()
        .assert_log("crash start", "2.000s crash n0\n 6.000s start n0 life 1");
    assert_eq!((ran.counters.crashes, ran.counters.restarts), (1, 1));
}

#[test]
fn a_host_resumes_once_when_its_last_pause_ends() {
    for (one, other) in
        [("1s..2.5s", "2s..3s"), ("1s..2s", "2s..3s"), ("1s..3s", "2s..2.5s"), ("1s..3s", "2s..3s")]
    {
        let one = fault(one, json!({ "pause": ["n0"] }));
        let other = fault(other, json!({ "pause": ["n0"] }));
        Case::new(1)
            .with(|setup| setup.faults = vec![one, other])
            .requests("1.5s n0 count")
            .run()
            .assert_log(
                "pause resume serve",
                "1.000s pause n0
             3.000s resume n0
             3.000s serve c0>n0",
            );
    }
}

// ---- the end of the storm

#[test]
fn all_faults_end_with_the_storm() {
    for interval in ["2s..", "2s..30s"] {
        Case::new(3)
            .with(|setup| setup.storm_end = parse("5s"))
            .fault(interval, json!({ "crash": ["n1"] }))
            .fault(interval, json!({ "pause": ["n2"] }))
            .fault(interval, json!({ "partition": [["n0"], ["rest"]] }))
            .fault(interval, json!({ "link": { "latency": { "constant": "100ms" } } }))
            .fault("5s..6s", json!({ "crash": ["n0"] }))
            .fault("6s..", json!({ "crash": ["n0"] }))
            .requests("4.89s n0>n2 m1; 4.9s n0>n2 m2; 5s n0>n1 m3")
            .run()
            .assert_log(
                "end crash pause start resume deliver drop",
                "2.000s crash n1
                 2.000s pause n2
                 4.990s drop n0>n2 m1 cut 2
                 5.000s end 0
                 5.000s end 1
                 5.000s end 2
                 5.000s end 3
                 5.000s start n1 life 1
                 5.000s resume n2
                 5.000s deliver n0>n2 m2
                 5.000s deliver n0>n1 m3",
            );
    }
}

// ---- clients

#[test]
fn after_a_timeout_a_read_failed_and_a_write_is_indeterminate() {
    let ran = Case::new(1)
        .fault("2s..3s", json!({ "crash": ["n0"] }))
        .requests("1s n0 hold; 1s n0 hold?") // received, and lost in the crash
        .requests("2.5s n0 add; 2.5s n0 count?") // never received
        .requests("3s n0 add")
        .run();

    assert_eq!(
        ran.outcomes,
        ["c0 info 6.000s", "c1 fail 6.000s", "c2 info 7.500s", "c3 fail 7.500s", "c4 ok 3.000s"]
    );

    assert_eq!(ran.lines_of("expire").len(), 4);
}

#[test]
fn a_late_answer_is_dropped_and_counted() {
    let ran = Case::new(1)
        .fault("1s..7s", json!({ "pause": ["n0"] }))
        .requests("1s n0 add; 2s n0 count?; 3s n0 count?")
        .run()
        .assert_log(
            "serve answer expire late",
            "6.000s expire c0<n0
             7.000s serve c0>n0
             7.000s serve c1>n0
             7.000s serve c2>n0
             7.000s expire c1<n0    # five seconds are five seconds
             7.000s late c0<n0
             7.000s late c1<n0
             7.000s answer c2<n0 1",
        );

    assert_eq!(ran.outcomes, ["c0 info 6.000s", "c1 fail 7.000s", "c2 ok 7.000s"]);
    assert_eq!((ran.counters.late, ran.counters.answers), (2, 3));
}

#[test]
fn a_new_client_replaces_one_that_waits() {
    let ran = Case::new(1)
        .with(|setup| setup.workers = 3)
        .requests("c0 1s n0 hold; c0 2s n0 hold; c1 2s n0 count; c1 3s n0 count; c2 3s n0 hold?")
        .requests("c0 9s n0 count; c2 9s n0 count?")
        .run();

    let ended = [
        "c0 info 6.000s",
        "c3 info 7.000s", // c0 waits
        "c1 ok 2.000s",
        "c1 ok 3.000s", // c1 does not
        "c2 fail 8.000s",
        "c6 ok 9.000s", // c3 did not commit a read before, and is replaced
        "c2 ok 9.000s", // c2 continues
    ];

    assert_eq!(ran.outcomes, ended);
    assert_eq!(ran.counters.stand_ins, 1);
}

#[test]
fn client_latency_applies_to_requests_and_answers() {
    let of = |latency: Value| Case::new(1).network(json!({ "client_latency": latency }));
    of(json!({ "constant": "2s" })).requests("1s n0 count").run().assert_log(
        "ask serve answer",
        "1.000s ask c0>n0
         3.000s serve c0>n0
         5.000s answer c0<n0 0",
    );

    of(json!({ "constant": "3s" })).requests("1s n0 count").run().assert_log(
        "serve expire late",
        "4.000s serve c0>n0
         6.000s expire c0<n0
         7.000s late c0<n0",
    );

    let case = of(json!({ "uniform": { "min": "100ms", "max": "200ms" } }));
    let ran = (0..50).fold(case, |case, _| case.requests("1s n0 count")).run();
    let answered: BTreeSet<Time> = ran.lines_of("answer").into_iter().map(instant).collect();
    assert!(
        answered.len() > 45 && answered.iter().all(|it| (parse("1.2s")..=parse("1.4s")).contains(it)),
        "{answered:?}"
    );
}

// ---- absent nodes

#[test]
fn messages_to_an_absent_node_are_dropped() {
    Case::new(3)
        .with(|setup| setup.members = Members::all(3).without(&parse("n1")))
        .latency("1s")
        .fault("2s..3s", json!({ "crash": ["n0..n1"] }))
        .fault("4s..5s", json!({ "pause": ["n1"] }))
        .requests("1s n0 shout; 1s n2>n1 m7; 1s n1 count")
        .run()
        .assert_log(
            "boot start crash pause resume deliver drop unheard",
            "0.000s boot n0
             0.000s boot n2
             1.000s unheard c2>n1
             2.000s crash n0
             2.000s deliver n0>n2 m1
             2.000s drop n2>n1 m7 absent
             3.000s start n0 life 1",
        );
}

// ---- how a run ends

#[test]
fn a_run_ends_after_its_time_and_all_operations() {
    let case =
        || Case::new(1).with(|setup| setup.end = parse("10s")).requests("1s n0 set t1 9s; 1s n0 set t2 9.5s");
    assert_eq!(case().run().assert_log("timer", "10.000s timer n0 t1").stop, RunOutcome::Done);
    let ran = case().requests("7s n0 hold").run();
    assert_eq!(ran.assert_log("timer", "10.000s timer n0 t1\n 10.500s timer n0 t2").stop, RunOutcome::Done);
}

#[test]
fn a_livelock_stops_the_run() {
    let mut sim = Sim::new(Case::new(2).requests("1s n0>n1 m0").0, ());
    assert_eq!(sim.run(), RunOutcome::Livelock(parse("1s")));
    let delivered = sim.counters().delivered;
    assert!((999_990..=1_000_300).contains(&delivered), "{delivered}");
}

#[test]
fn many_messages_at_the_same_time_are_no_livelock() {
    let crowd = || (0..40).fold(Case::new(40), |case, node| case.requests(&format!("1s n{node} shout")));
    let run = |case: Case| {
        let mut sim = Sim::new(case.0, ()).with_livelock_threshold(100);
        (sim.run(), sim.counters().delivered)
    };
    assert_eq!(run(crowd()), (RunOutcome::Done, 40 * 39), "all at one instant");

    let (stop, delivered) = run(crowd().requests("1s n0>n1 m0"));
    assert!(
        stop == RunOutcome::Livelock(parse("1s")) && delivered < 3_000,
        "{stop:?} after {delivered} messages"
    );

    // Each message causes several others, so the limit of messages is reached after few rounds.
    let (stop, delivered) = run(Case::new(40).requests("1s n0>n1 m4294967295"));
    assert!(
        stop == RunOutcome::Livelock(parse("1s")) && delivered < 3_000,
        "{stop:?} after {delivered} messages"
    );
}

#[test]
fn the_limit_of_events_stops_the_run() {
    let case = || Case::new(2).with(|setup| setup.end = parse("2s")).latency("1ms").requests("1s n0>n1 m0");
    let free = case().run();
    assert_eq!((&free.stop, free.counters.delivered), (&RunOutcome::Done, 1_000));
    let bound = case().with(|setup| setup.max_events = 100).run();
    let last = bound.lines().last().map(instant).unwrap();
    assert_eq!((&bound.stop, bound.counters.events), (&RunOutcome::MaxEvents(last), 100));
    assert!(free.lines().take(100).eq(bound.lines()), "what comes before the bound is the same");
}

// ---- determinism

fn with_random_faults() -> Case {
    let latency = json!({ "lognormal": { "median": "50ms", "sigma": 1.0 } });
    Case::new(4).network(json!({ "latency": latency, "loss": 0.1, "duplicate": 0.1 })).traffic()
}

#[test]
fn a_run_is_determined_by_its_seed() {
    let crash = || fault("2s..4s", json!({ "crash": ["n1"] }));
    let case = |seed| with_random_faults().with(|setup| (setup.seed, setup.faults) = (seed, vec![crash()]));
    let one = case(1).run();
    let same = case(1).run();
    let other = case(2).run();
    assert!(one.counters.lost > 0 && one.counters.duplicated > 0 && one.counters.down > 0);
    assert!(one.lines().eq(same.lines()) && one.digest == same.digest && one.counters == same.counters);
    assert!(!one.lines().eq(other.lines()) && one.digest != other.digest);

    let mut unseen = Sim::new(case(1).0, ());
    unseen.run();
    assert_eq!(unseen.digest(), one.digest, "whether anybody watches or not");
}

#[test]
fn a_partition_only_affects_messages_that_it_drops() {
    let calm = with_random_faults().run();
    let delivered: BTreeSet<&str> = calm.lines_of("deliver").into_iter().collect();
    for kind in [
        json!({ "partition": [["n0..n1"], ["n2..n3"]] }),
        json!({ "partition": { "ring": ["n0..n3"] } }),
        json!({ "cut": { "from": ["n0"], "to": ["n1..n3"] } }),
    ] {
        let ran = with_random_faults().fault("2s..4s", kind.clone()).run();
        let outside = |line: &&str| instant(line) < parse("2s") || instant(line) >= parse("4s");
        let with_edges = ran.lines().filter(outside).filter(|line| !line.ends_with("end 0"));
        assert!(
            with_edges.eq(calm.lines().filter(outside)),
            "{kind}: before it and after the heal all is the same"
        );

        assert!(
            ran.counters.cut > 50 && ran.lines_of("deliver").iter().all(|line| delivered.contains(line)),
            "{kind}"
        );

        assert_eq!(ran.counters.delivered + ran.counters.cut, calm.counters.delivered, "{kind}");
    }
}

#[test]
fn a_link_fault_does_not_change_later_messages() {
    let slow = json!({ "link": { "latency": { "constant": "3s" }, "loss": 0.5 } });
    let calm = with_random_faults().run();
    let ran = with_random_faults().fault("2s..4s", slow).run();
    let sent = |ran: &Finished, wanted: fn(Time) -> bool| {
        let mut arrivals = ran.transcript.arrivals.clone();
        arrivals.retain(|it| wanted(it.way.sent));
        arrivals.sort_by_key(|it| (it.at, it.way.sent, it.way.src, it.way.dst));
        arrivals
    };

    let outside = |sent| sent < parse("2s") || sent >= parse("4s");
    assert!(sent(&calm, outside).len() > 500 && sent(&calm, outside) == sent(&ran, outside));
    assert!(sent(&calm, |_| true) != sent(&ran, |_| true));
}

#[test]
fn removing_a_fault_keeps_all_earlier_events() {
    let faults = [
        fault("1s..2s", json!({ "link": { "loss": 0.5 } })),
        fault("2s..3s", json!({ "crash": ["n1"] })),
        fault("3s..4s", json!({ "partition": [["n0"], ["rest"]] })),
        fault("4s..5s", json!({ "pause": ["n2"] })),
        fault("5s..6s", json!({ "wipe": ["n3"] })),
    ];

    let run = |faults: Vec<Fault>| with_random_faults().with(|setup| setup.faults = faults).run();
    let whole = run(faults.to_vec());
    for (left_out, fault) in faults.iter().enumerate() {
        let mut others = faults.to_vec();
        others.remove(left_out);
        let ran = run(others);
        let before = |line: &&str| instant(line) < fault.at;
        let same = whole.lines().filter(before).eq(ran.lines().filter(before));
        assert!(same && whole.lines().filter(before).count() > 200, "{fault:?}");
        assert!(whole.digest != ran.digest, "{fault:?}");
    }
}
