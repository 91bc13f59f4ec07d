//! Nodes that do not answer the final request, under a user's workload whose judge looks only at answers.

use rumormill::cluster::{Cluster, secs};
use rumormill::node::{Call, Context, ErrorCode, Interface, Node};
use rumormill::rng::Key;
use rumormill::run::{Summary, of, read};
use rumormill::workload::load::Load;
use rumormill::workload::{
    EntryOf, Judged, Metric, Operation, ReadOrWrite, RunContext, RunFigures, Synopsis, Verdict, Workload,
};
use rumormill::{Members, NodeId};
use rumormill_cli::report::{Overridden, Report};
use serde::{Deserialize, Serialize};
use support::run_text;

/// The settings of the node: the number of its mistake.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Lie {
    lie: u8,
}

/// The number that selects the correct node.
const NO_LIE: u8 = 0;

/// A workload whose judge accepts every history.
struct Roll;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    Poke,
    Count,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Response {
    PokeOk,
    CountOk,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Event {}

impl Interface for Roll {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}

impl Workload for Roll {
    const NAME: &'static str = "roll";
    const ABOUT: &'static str = "in the end, every node counts a majority";
    type Config = Load;
    type Witness = Vec<(rumormill::time::Time, NodeId, Event)>;
    type Figures = ();

    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        load.draw(members, clients, key, |_| (Request::Poke, ReadOrWrite::Changes))
    }

    fn final_request() -> Option<Request> {
        Some(Request::Count)
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        Synopsis::new(format!("The roll was called after {} requests", run.succeeded))
    }

    fn witness(_: &Members) -> Self::Witness {
        Vec::new()
    }

    fn judge(_: &[EntryOf<Self>], _: &Self::Witness, _: &RunContext<'_>) -> Judged<()> {
        Judged::new(Vec::new())
    }
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Ping,
    Pong,
}

/// Mistakes of n1.
const IS_MUTE: u8 = 1;
const IS_UNAVAILABLE: u8 = 2;
/// Not a mistake: an error about the state is an answer.
const HAS_NO_KEY: u8 = 3;

/// A node of a cluster of three. It answers `count` once it has heard from a majority, which is one peer.
struct Quorum(Option<Call>);

impl Node for Quorum {
    type Config = Lie;
    type Workload = Roll;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(_: &Lie, (): (), _: &mut Context<'_, Self>) -> Self {
        Quorum(None)
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let lie = if ctx.me() == NodeId(1) { ctx.config().lie } else { NO_LIE };
        match (request, lie) {
            (Request::Poke, _) => ctx.reply(call, Response::PokeOk),
            (Request::Count, IS_MUTE) => {}
            (Request::Count, IS_UNAVAILABLE) => ctx.reject(call, ErrorCode::TemporarilyUnavailable, "later"),
            (Request::Count, HAS_NO_KEY) => ctx.reject(call, ErrorCode::KeyDoesNotExist, "empty"),
            (Request::Count, _) => {
                self.0 = Some(call);
                for peer in ctx.peers() {
                    ctx.send(peer, Message::Ping);
                }
            }
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Ping => ctx.send(from, Message::Pong),
            Message::Pong => {
                if let Some(call) = self.0.take() {
                    ctx.reply(call, Response::CountOk);
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

fn scenario(lie: u8, more: &str) -> String {
    format!(
        r#"{{ "name": "roll", "nodes": 3, "protocol": {{ "quorum": {{ "lie": {lie} }} }},
              "workload": {{ "roll": {{ "time_limit": "3s" }} }} {more} }}"#
    )
}

fn run(lie: u8, more: &str) -> Summary {
    run_text::<Quorum>(&scenario(lie, more))
}

fn forever(fault: &str) -> String {
    format!(r#", "faults": [{{ "at": "1s", "for": "ever", "fault": {fault} }}]"#)
}

#[test]
fn a_node_that_could_answer_and_does_not_fails_the_run() {
    let timeout = "n1 did not answer its final `count`";
    for (lie, more, expected) in [
        (IS_MUTE, String::new(), timeout),
        (IS_UNAVAILABLE, String::new(), "n1 answered its final `count` with error 11, not with a result"),
        (IS_MUTE, forever(r#"{ "crash": ["n2"] }"#) + r#", "names": ["eu0", "eu1", "us0"]"#, timeout),
        (IS_MUTE, forever(r#"{ "crash": ["n2"] }"#), timeout),
        (IS_MUTE, forever(r#"{ "partition": [["n2"], ["rest"]] }"#), timeout),
    ] {
        let summary = run(lie, &more);
        let texts: Vec<&str> = summary.problems.iter().map(|problem| problem.text.as_str()).collect();
        assert_eq!((summary.verdict, texts), (Verdict::Fail, vec![expected]), "{more}");
    }
}

#[test]
fn every_way_to_judge_a_run_requires_the_answers() {
    let protocol = of::<Quorum>();
    for (lie, expected) in [(NO_LIE, Verdict::Pass), (IS_MUTE, Verdict::Fail)] {
        let text = scenario(lie, "");
        let scenario = read(protocol, "roll", &text).unwrap();
        assert_eq!(protocol.run_without_digest(&scenario).verdict, expected);
        assert_eq!(protocol.run_for(&scenario, &[]).verdict, expected);
        assert_eq!(protocol.trials(&scenario).judge(&[]).verdict, expected);

        let mut cluster = Cluster::<Quorum>::new(3).config(&Lie { lie }).start();
        cluster.run_for(secs(1));
        assert_eq!(cluster.judge().verdict, expected);
    }
}

#[test]
fn a_node_without_a_majority_is_excused_and_the_pass_says_so() {
    for more in [
        forever(r#"{ "partition": [["n2"], ["rest"]] }"#),
        r#", "network": { "links": [{ "between": [["n2"], ["n0", "n1"]], "loss": 1 }] }"#.to_owned(),
    ] {
        let summary = run(NO_LIE, &more);
        assert_eq!(summary.verdict, Verdict::Pass, "{more}: {:?}", summary.problems);
        assert!(summary.warnings[0].starts_with("n2 did not answer the final"), "{:?}", summary.warnings);
        assert_eq!(summary.metric("warnings"), Some(Metric::Count(0)), "saved scenarios bound this figure");
    }

    let one_down = run(NO_LIE, &forever(r#"{ "crash": ["n2"] }"#));
    assert_eq!((one_down.verdict, one_down.warnings.len()), (Verdict::Pass, 0));
    let two_down = run(NO_LIE, &forever(r#"{ "crash": ["n0", "n2"] }"#));
    assert_eq!(two_down.verdict, Verdict::Unknown, "no final answer shows anything");
}

#[test]
fn a_run_in_which_no_node_is_left_to_ask_proves_nothing() {
    let summary = run_text::<rumormill::protocol::gossip::Gossip>(
        r#"{ "name": "x", "nodes": 3, "protocol": { "gossip": {} }, "workload": { "broadcast": { "time_limit": "5s" } },
             "faults": [{ "at": "2s", "for": "ever", "fault": { "crash": ["n0..n2"] } }] }"#,
    );
    assert_eq!(summary.verdict, Verdict::Unknown, "{:?}", summary.problems);
}

#[test]
fn an_error_about_the_state_is_an_answer() {
    let summary = run(HAS_NO_KEY, "");
    assert_eq!(summary.verdict, Verdict::Pass);
    assert!(summary.warnings[0].starts_with("n1 answered the final `count` with an error about the state"));
}

#[test]
fn a_report_has_the_sentence_of_its_workload() {
    let scenario = read(of::<Quorum>(), "roll", &scenario(NO_LIE, "")).unwrap();
    let summary = of::<Quorum>().run(&scenario, None, None);
    let sentence = Report::new(&scenario, &summary, Overridden::No, "").to_summary().sentence;
    assert_eq!(sentence, format!("The roll was called after {} requests.", summary.metric("ok").unwrap()));
}
