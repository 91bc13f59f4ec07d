//! The workload `replicated-log`, with a log that is right or wrong.

use rumormill::NodeId;
use rumormill::cluster::ms;
use rumormill::node::{Call, Context, ErrorCode, Node};
use rumormill::run::{Summary, assert_seeds_pass, of, read};
use rumormill::workload::Verdict;
use rumormill::workload::replicated_log::{Proposals, ReplicatedLog, Request};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use support::capture_notes;

mod oracle;

const LEADER: NodeId = NodeId(0);

#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, Serialize, Deserialize)]
enum Flaw {
    #[default]
    None,
    CommitsNothing,
    CommitsOtherValues,
    CommitsWhatItRejects,
    ForgetsItsLog,
    RefusesAfterRestart,
    StopsFollowingAfterRestart,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Config {
    flaw: Flaw,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(crate) enum Wire {
    Forward { value: u64 },
    Fetch { from: usize },
    Entries { from: usize, entries: Vec<Option<u64>> },
}

/// A log with a fixed leader, which appends a no-op at each start. n1 forwards proposals, and the other
/// followers refuse them. They keep nothing on disk, so they report all entries again after a restart.
pub(crate) struct Replica {
    log: Vec<Option<u64>>,
    proposals: Proposals,
    has_restarted: bool,
}

impl Replica {
    fn append(&mut self, value: Option<u64>, ctx: &mut Context<'_, Self>) {
        self.log.push(value);
        self.proposals.commit(self.log.len() as u64, value, ctx);
    }
}

impl Node for Replica {
    type Workload = ReplicatedLog;
    type Config = Config;
    type Message = Wire;
    type Timer = ();
    type Durable = Option<Vec<Option<u64>>>;

    fn start(config: &Config, disk: Self::Durable, ctx: &mut Context<'_, Self>) -> Self {
        let mut node =
            Replica { log: Vec::new(), proposals: Proposals::default(), has_restarted: disk.is_some() };
        if ctx.me() == LEADER {
            node.log = disk.filter(|_| config.flaw != Flaw::ForgetsItsLog).unwrap_or_default();
            node.append(None, ctx);
        } else if !(node.has_restarted && config.flaw == Flaw::StopsFollowingAfterRestart) {
            ctx.set_timer((), ms(200));
        }
        node
    }

    fn on_request(&mut self, Request::Propose { value }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let flaw = ctx.config().flaw;
        if ctx.me().0 > 1 || (self.has_restarted && flaw == Flaw::RefusesAfterRestart) {
            if flaw == Flaw::CommitsWhatItRejects {
                ctx.send(LEADER, Wire::Forward { value });
            }
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "not the leader");
        }

        self.proposals.insert(value, call);
        match flaw {
            Flaw::CommitsNothing => {}
            Flaw::CommitsOtherValues => self.append(Some(value + 1_000), ctx),
            _ if ctx.me() == LEADER => self.append(Some(value), ctx),
            _ => ctx.send(LEADER, Wire::Forward { value }),
        }
    }

    fn on_message(&mut self, peer: NodeId, wire: Wire, ctx: &mut Context<'_, Self>) {
        match wire {
            Wire::Forward { .. } if self.has_restarted && ctx.config().flaw == Flaw::RefusesAfterRestart => {}
            Wire::Forward { value } => self.append(Some(value), ctx),
            Wire::Fetch { from } if from < self.log.len() => {
                ctx.send(peer, Wire::Entries { from, entries: self.log[from..].to_vec() });
            }
            Wire::Entries { from, entries } if from == self.log.len() => {
                for value in entries {
                    self.append(value, ctx);
                }
            }
            Wire::Fetch { .. } | Wire::Entries { .. } => {}
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.send(LEADER, Wire::Fetch { from: self.log.len() });
        ctx.set_timer((), ms(200));
    }

    fn to_durable(&self) -> Self::Durable {
        Some(self.log.clone())
    }
}

fn scenario(flaw: Flaw) -> Json {
    json!({
        "name": "log", "nodes": 3, "protocol": { "replica": { "flaw": flaw } },
        "network": { "latency": { "exponential": { "mean": "10ms" } }, "duplicate": 0.1 },
        "workload": { "replicated-log": { "rate": 10.0, "time_limit": "3s" } },
    })
}

fn storm(flaw: Flaw) -> String {
    let mut scenario = scenario(flaw);
    scenario["nemesis"] = json!({ "kinds": ["partition", "crash", "pause", "flaky"], "interval": "500ms" });
    scenario.to_string()
}

/// Runs a scenario in which the node is down when the load ends.
fn run_with_crash(flaw: Flaw, node: &str) -> Summary {
    let mut scenario = scenario(flaw);
    scenario["faults"] = json!([{ "at": "2s", "fault": { "crash": [node] } }]);
    let protocol = of::<Replica>();
    protocol.run(&read(protocol, "log", &scenario.to_string()).unwrap(), None, None)
}

#[test]
fn a_right_log_passes() {
    capture_notes(|| assert_seeds_pass::<Replica>(&storm(Flaw::None), 0..20));
}

#[test]
fn each_flaw_has_its_problem_and_its_evidence() {
    for (flaw, node, kind) in [
        (Flaw::CommitsOtherValues, "n2", "invented"),
        (Flaw::CommitsWhatItRejects, "n2", "rejected but added"),
        (Flaw::ForgetsItsLog, "n0", "conflicting commit"),
        (Flaw::RefusesAfterRestart, "n0", "no final write"),
        (Flaw::StopsFollowingAfterRestart, "n2", "missing commit"),
    ] {
        let summary = run_with_crash(flaw, node);
        assert_eq!((summary.verdict, &*summary.problems[0].kind), (Verdict::Fail, kind), "{flaw:?}");
        assert_eq!(summary.evidence().unwrap().operations.is_empty(), kind == "invented", "{flaw:?}");
    }
}

#[test]
fn a_node_that_lacks_a_commit_has_had_its_time() {
    let text = &run_with_crash(Flaw::StopsFollowingAfterRestart, "n2").problems[0].text;
    assert!(text.starts_with("after the faults, n2 has not committed index"), "{text}");
    assert!(text.ends_with("Nodes had `settle` (10 s) and another 120 s"), "{text}");
}

#[test]
fn a_log_that_commits_nothing_does_not_pass() {
    assert_eq!(run_with_crash(Flaw::CommitsNothing, "n2").verdict, Verdict::Unknown);
}

#[test]
fn a_lost_entry_shrinks_to_few_proposals() {
    let test = || assert_seeds_pass::<Replica>(&storm(Flaw::ForgetsItsLog), 0..20);
    let message = *std::panic::catch_unwind(test).unwrap_err().downcast::<String>().unwrap();
    assert!((1..=2).contains(&message.matches(r#""type": "propose""#).count()), "{message}");
}
