//! A faulty failure detector for the judge of membership.

use std::collections::{BTreeMap, BTreeSet};

use rumormill::NodeId;
use rumormill::node::{Call, Context, Node};
use rumormill::time::{Span, Time};
use rumormill::workload::Verdict;
use rumormill::workload::membership::{Event, Membership, Request, Response};
use rumormill_protocols::heartbeat::Heartbeat;
use rumormill_protocols::swim::Swim;
use serde::{Deserialize, Serialize};
use support::run_text;

use super::{Liar, Lie, Mistake};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Message {
    Heartbeat,
    Leaves,
}

/// Mistakes.
const REMOVES_FOR_GOOD: u8 = 1;
const NEVER_REMOVES: u8 = 2;
const LISTS_A_GHOST: u8 = 3;
const FORGETS_WHO_LEFT: u8 = 4;

/// Sends a heartbeat to all nodes, and removes those that are silent for a second.
pub(crate) struct FaultyDetector {
    lie: u8,
    heard: BTreeMap<NodeId, Time>,
    removed: BTreeSet<NodeId>,
    /// Nodes that have left, this node included.
    left: BTreeSet<NodeId>,
    has_left: bool,
}

impl FaultyDetector {
    fn send_to_all(message: &Message, ctx: &mut Context<'_, Self>) {
        for peer in ctx.nodes().iter().filter(|peer| *peer != ctx.me()).collect::<Vec<_>>() {
            ctx.send(peer, message.clone());
        }
    }
}

impl Node for FaultyDetector {
    type Config = Lie;
    type Workload = Membership;
    type Message = Message;
    type Timer = ();
    type Durable = bool;

    fn start(config: &Lie, has_left: bool, ctx: &mut Context<'_, Self>) -> Self {
        ctx.emit(Event::Began { everybody: true });
        ctx.set_timer((), Span::from_millis(200));
        let heard = ctx.nodes().iter().map(|node| (node, ctx.now())).collect();
        let left = has_left.then_some(ctx.me()).into_iter().collect();
        FaultyDetector { lie: config.lie, heard, removed: BTreeSet::new(), left, has_left }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Members => {
                let is_listed = |node: &NodeId| {
                    !self.removed.contains(node) || self.lie == LISTS_A_GHOST && self.heard[node] > Time::ZERO
                };
                let alive = ctx.nodes().iter().filter(is_listed).collect();
                ctx.reply(call, Response::MembersOk { alive, suspect: Default::default() });
            }
            Request::Leave => {
                self.left.insert(ctx.me());
                self.has_left = true;
                Self::send_to_all(&Message::Leaves, ctx);
                ctx.reply(call, Response::LeaveOk);
            }
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        self.heard.insert(from, ctx.now());
        match message {
            Message::Leaves => {
                if self.lie != FORGETS_WHO_LEFT {
                    self.left.insert(from);
                }
                if self.removed.insert(from) {
                    ctx.emit(Event::Removed { peer: from });
                }
            }
            Message::Heartbeat if self.left.contains(&from) || self.lie == REMOVES_FOR_GOOD => {}
            Message::Heartbeat => {
                if self.removed.remove(&from) {
                    ctx.emit(Event::Joined { peer: from });
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        if !self.left.contains(&ctx.me()) || self.lie == FORGETS_WHO_LEFT {
            Self::send_to_all(&Message::Heartbeat, ctx);
        }

        let me = ctx.me();
        for (node, heard) in self.heard.iter().filter(|(node, _)| **node != me) {
            let is_silent = ctx.now().since(*heard) > Span::from_secs(1);
            if is_silent && self.lie != NEVER_REMOVES && self.removed.insert(*node) {
                ctx.emit(Event::Removed { peer: *node });
            }
        }

        ctx.set_timer((), Span::from_millis(200));
    }

    fn durable(&self) -> &bool {
        &self.has_left
    }
}

impl Liar for FaultyDetector {
    const MISTAKES: &'static [Mistake] = &[
        Mistake::new(REMOVES_FOR_GOOD, "removes a live node for good", &["does not list n2"]),
        Mistake::new(NEVER_REMOVES, "never removes", &["still lists"]),
        Mistake::new(LISTS_A_GHOST, "lists a ghost", &["still lists"]),
        Mistake::new(FORGETS_WHO_LEFT, "forgets who left", &["still lists"]),
    ];
    const LOAD: &'static str = r#""rate": 5, "leaves": 1"#;
    /// One node fails for good, and one returns.
    const STORM: &'static str = r#"
        "nodes": 5, "network": { "latency": { "uniform": { "min": "1ms", "max": "50ms" } } },
        "faults": [{ "at": "500ms", "for": "ever", "fault": { "crash": ["n4"] } },
                   { "at": "600ms", "for": "1500ms", "fault": { "crash": ["n2"] } }], "settle": "3s""#;
}

test_liars!(FaultyDetector);

/// Returns a scenario in which n1 leaves at 4 s, suffers `fault` from `at` for 3 s, and gets `more` requests.
fn leave_and_restart(protocol: &str, fault: &str, at: &str, more: &str) -> String {
    format!(
        r#"{{ "name": "restart", "nodes": 4, "protocol": {protocol}, "workload": {{ "membership": {{ "time_limit": "10s" }} }},
              "operations": [{{ "at": "4s", "node": "n1", "request": {{ "type": "leave" }} }} {more}], "settle": "30s",
              "faults": [{{ "at": "{at}", "for": "3s", "fault": {{ "{fault}": ["n1"] }} }}] }}"#
    )
}

#[test]
fn a_node_that_left_may_return_after_a_restart() {
    for fault in ["crash", "kill", "wipe"] {
        let swim = run_text::<Swim>(&leave_and_restart(r#"{ "swim": {} }"#, fault, "5s", ""));
        let heartbeat = run_text::<Heartbeat>(&leave_and_restart(r#"{ "heartbeat": {} }"#, fault, "5s", ""));
        for summary in [swim, heartbeat] {
            assert_eq!(summary.verdict, Verdict::Pass, "{fault}: {:?}", summary.problems);
            // Only without its disk does the node forget that it has left.
            let is_unchecked =
                summary.warnings.iter().any(|text| text.starts_with("not checked: the list of n1"));
            assert_eq!(is_unchecked, fault == "wipe", "{fault}: {:?}", summary.warnings);
        }
    }
}

#[test]
fn a_node_that_left_after_its_last_restart_must_not_be_listed() {
    let liar = format!(r#"{{ "liar": {{ "lie": {FORGETS_WHO_LEFT} }} }}"#);
    let leaves_again = r#", { "at": "9s", "node": "n1", "request": { "type": "leave" } }"#;
    for (at, more) in [("500ms", ""), ("5s", leaves_again)] {
        let summary = run_text::<FaultyDetector>(&leave_and_restart(&liar, "wipe", at, more));
        assert!(summary.problems[0].text.contains("still lists n1"), "{at}: {:?}", summary.problems);
    }
}
