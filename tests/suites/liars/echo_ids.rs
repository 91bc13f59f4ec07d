//! Faulty nodes for the judges of echo and unique-ids.

use rumormill::node::{Call, Context, Node};
use rumormill::workload::{Problem, echo, unique_ids};
use rumormill::{NodeId, Value};
use serde::{Deserialize, Serialize};

use super::{Liar, Lie, Mistake, contains_any};

/// Type of messages and timers: these nodes have none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum Never {}

/// Mistakes.
const ECHOES_WRONGLY: u8 = 1;
const ECHOES_ANOTHER: u8 = 2;
const NEVER_ANSWERS: u8 = 3;
const HAS_NO_NONCE: u8 = 4;
const HAS_NO_NODE_ID: u8 = 5;
const DRAWS_FROM_FEW: u8 = 6;
const FORGETS_TO_COUNT: u8 = 7;

/// The methods of nodes without messages, timers and durable state.
macro_rules! without_messages {
    () => {
        fn on_message(&mut self, _: NodeId, message: Never, _: &mut Context<'_, Self>) {
            match message {}
        }
        fn on_timer(&mut self, timer: Never, _: &mut Context<'_, Self>) {
            match timer {}
        }
    };
}

/// Answers with the value of the request. Most mistakes happen with one request of twenty.
pub(crate) struct FaultyEcho {
    lie: u8,
    previous: Option<Value>,
}

impl Node for FaultyEcho {
    type Config = Lie;
    type Workload = echo::Echo;
    type Message = Never;
    type Timer = Never;
    type Durable = ();

    fn start(config: &Lie, (): (), _: &mut Context<'_, Self>) -> Self {
        FaultyEcho { lie: config.lie, previous: None }
    }

    fn on_request(&mut self, request: echo::Request, call: Call, ctx: &mut Context<'_, Self>) {
        let echo::Request::Echo { echo } = request;
        let previous = self.previous.replace(echo.clone());
        let lies = ctx.rng().below(20) == 0;
        let echo = match (self.lie, previous) {
            (NEVER_ANSWERS, _) => return drop(call),
            (ECHOES_WRONGLY, _) if lies => Value::from(-1),
            (ECHOES_ANOTHER, Some(previous)) if lies => previous,
            _ => echo,
        };

        ctx.reply(call, echo::Response::EchoOk { echo });
    }

    without_messages!();
}

/// Generates ids from its node id, a nonce and a counter.
pub(crate) struct FaultyIds {
    lie: u8,
    nonce: u64,
    generated: u64,
}

impl Node for FaultyIds {
    type Config = Lie;
    type Workload = unique_ids::UniqueIds;
    type Message = Never;
    type Timer = Never;
    type Durable = ();

    fn start(config: &Lie, (): (), ctx: &mut Context<'_, Self>) -> Self {
        let nonce = ctx.rng().next_word() >> 11;
        FaultyIds {
            lie: config.lie,
            nonce: if matches!(config.lie, HAS_NO_NONCE | HAS_NO_NODE_ID) { 0 } else { nonce },
            generated: 0,
        }
    }

    fn on_request(&mut self, _: unique_ids::Request, call: Call, ctx: &mut Context<'_, Self>) {
        if self.lie == NEVER_ANSWERS {
            return drop(call);
        }

        let me = if self.lie == HAS_NO_NODE_ID { 0 } else { ctx.me().0 };
        self.generated += u64::from(self.lie != FORGETS_TO_COUNT || ctx.rng().below(20) > 0);
        let id = match self.lie {
            DRAWS_FROM_FEW => ctx.rng().below(500).to_string(),
            _ => format!("[{me}, {}, {}]", self.nonce, self.generated),
        };
        ctx.reply(call, unique_ids::Response::GenerateOk { id: Value::parse(&id).unwrap() });
    }

    without_messages!();
}

/// n1 loses its disk, n3 crashes, and n2 is alone for a while.
const STORM: &str = r#"
    "nodes": 5, "settle": "1s", "faults": [
        { "at": "1s", "for": "300ms", "fault": { "wipe": ["n1"] } },
        { "at": "2s", "for": "300ms", "fault": { "crash": ["n3"] } },
        { "at": "1s", "for": "1s", "fault": { "partition": [["n2"], ["rest"]] } }
    ]"#;

impl Liar for FaultyEcho {
    const MISTAKES: &'static [Mistake] = &[
        Mistake::new(ECHOES_WRONGLY, "echoes a wrong value", &["and answered -1 at"]),
        Mistake::new(ECHOES_ANOTHER, "echoes another request", &["to echo \"Please echo "]),
        Mistake::new(NEVER_ANSWERS, "never answers", &[]),
    ];
    const LOAD: &'static str = r#""rate": 20"#;
    const STORM: &'static str = STORM;

    /// The mistake has no other consequences.
    fn is_reported(problems: &[Problem], reported: &[&str]) -> bool {
        problems.iter().all(|problem| contains_any(problem, reported))
    }
}

impl Liar for FaultyIds {
    const MISTAKES: &'static [Mistake] = &[
        Mistake::new(HAS_NO_NONCE, "uses no nonce", &[" was given "]),
        Mistake::new(HAS_NO_NODE_ID, "uses neither its node id nor a nonce", &[" was given "]),
        Mistake::new(DRAWS_FROM_FEW, "draws from 500 ids", &[" was given "]),
        Mistake::new(FORGETS_TO_COUNT, "does not always count", &[" was given "]),
        Mistake::new(NEVER_ANSWERS, "never answers", &[]),
    ];
    const LOAD: &'static str = r#""rate": 20"#;
    const STORM: &'static str = STORM;

    /// The mistake has no other consequences.
    fn is_reported(problems: &[Problem], reported: &[&str]) -> bool {
        problems.iter().all(|problem| contains_any(problem, reported))
    }
}

test_liars!(FaultyEcho, FaultyIds);

/// The load asks for one id. Only the check of recovery asks for a second one, after the crash.
#[test]
fn a_problem_that_only_the_check_of_recovery_finds_has_sound_evidence() {
    let scenario = serde_json::json!({
        "name": "restart", "nodes": 1, "protocol": { "liar": { "lie": HAS_NO_NONCE } },
        "workload": { "unique-ids": { "time_limit": "2s" } },
        "operations": [{ "at": "100ms", "node": "n0", "request": { "type": "generate" } }],
        "faults": [{ "at": "1s", "for": "100ms", "fault": { "crash": ["n0"] } }]
    });

    let summary = super::evidence::check_run::<FaultyIds>(&scenario.to_string(), "a restart");
    let operations = &summary.evidence().expect("the run fails").operations;
    assert_eq!(operations.iter().map(|operation| operation.is_final).collect::<Vec<_>>(), [false, true]);
}
