//! Hunts and property tests give the verdicts of the table of excuses, and the same warnings.

use proptest::prelude::*;
use rumormill::prelude::*;
use rumormill::run::assert_seeds_pass;
use rumormill::strategy::{Budget, storms};
use rumormill::workload::echo::{Echo, Request, Response};
use serde_json::json;
use support::{CommandOutput, Workspace, assert_says, example, fixed_command};

#[path = "../../fixtures/restarting.rs"]
mod restarting;
#[path = "../../fixtures/sabotage/excuses.rs"]
mod table;

use restarting::{Conduct, Store};
use table::{Expected, ROWS};

const CASE_COUNT: u32 = 4;
const VARIABLE: &str = "EXCUSE_SCENARIO";

fn to_scenario(conduct: Conduct) -> String {
    let scenario = json!({
        "name": "excuse", "nodes": 1, "protocol": { "restarting": { "conduct": conduct } },
        "workload": { "lin-kv": {} }, "nemesis": { "kinds": ["crash"] },
    });
    scenario.to_string()
}

/// Runs `body` with a scenario, as the present test of a new process.
#[expect(clippy::disallowed_methods, reason = "the thread has the name of the test")]
fn run_as_test(scenario: &str, body: fn(&str)) -> CommandOutput {
    if let Ok(scenario) = std::env::var(VARIABLE) {
        body(&scenario);
        std::process::exit(0);
    }

    let workspace = Workspace::new();
    let mut command = fixed_command(std::env::current_exe().unwrap());
    command.current_dir(workspace.path("")).env(VARIABLE, scenario).env("PROPTEST_RNG_SEED", "1");
    CommandOutput::new(
        command
            .args(["--exact", std::thread::current().name().unwrap(), "--include-ignored"])
            .output()
            .unwrap(),
    )
}

fn join_output(output: &CommandOutput) -> String {
    format!("{} {}", output.stdout, output.stderr).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn hunts_and_property_tests_agree_on_each_excuse() {
    for (conduct, expected) in ROWS {
        let scenario = to_scenario(conduct);
        let test = run_as_test(&scenario, |text| {
            storms::<Store>(text).assert_pass_within(Budget::Cases(CASE_COUNT))
        });

        let workspace = Workspace::with("s.json", scenario);
        let mut command = fixed_command(example("odd_nodes"));
        command.current_dir(workspace.path("")).args(["hunt", "s.json", "--budget", "0s", "--fail-fast"]);
        let hunt = CommandOutput::new(command.arg(format!("--seeds=0..{CASE_COUNT}")).output().unwrap());

        for output in [hunt, test] {
            let text = join_output(&output).replace("warning: low coverage", "");
            let is_right = match expected {
                Expected::Pass => output.code == 0 && !text.contains("warning"),
                Expected::Unknown(words) => {
                    output.code != 0 && text.contains("UNKNOWN ") && text.contains(words)
                }
                Expected::Failure(words) => {
                    output.code != 0 && text.contains("FAIL ") && text.contains(words)
                }
            };
            assert!(is_right, "{conduct:?} must give {expected:?}:\n{}\n{}", output.stdout, output.stderr);
        }
    }
}

const UNSERVED: &[&str] = &["warning: in ", "A new cluster does not serve", "forgiven: "];

#[test]
fn a_test_of_seeds_reports_its_warnings() {
    let output = run_as_test(&to_scenario(Conduct::LacksCas), |text| assert_seeds_pass::<Store>(text, 0..2));
    assert_says(&output, 0, UNSERVED);
}

#[test]
fn a_property_of_the_user_reports_the_warnings_when_it_ends() {
    let output = run_as_test(&to_scenario(Conduct::LacksCas), |text| {
        proptest!(ProptestConfig::with_cases(1), |(_ in storms::<Store>(text).with_walks())| {});
    });
    assert_says(&output, 0, UNSERVED);
}

const HEARTBEAT_INTERVAL: Span = Span::from_millis(200);

/// Two nodes that serve only together, and panic after 40 s without a heartbeat of the other.
struct Pair {
    missed_count: u32,
}

impl Node for Pair {
    type Workload = Echo;
    type Config = ();
    type Message = Request;
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), HEARTBEAT_INTERVAL);
        Pair { missed_count: 0 }
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if self.missed_count < 2 {
            ctx.reply(call, Response::EchoOk { echo });
        } else {
            ctx.reject(call, ErrorCode::TemporarilyUnavailable, "the other node is away");
        }
    }

    fn on_message(&mut self, _: NodeId, _: Request, _: &mut Context<'_, Self>) {
        self.missed_count = 0;
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.missed_count += 1;
        assert!(self.missed_count < 200, "the queue overflows");
        ctx.send(NodeId(1 - ctx.me().0), Request::Echo { echo: 0.into() });
        ctx.set_timer((), HEARTBEAT_INTERVAL);
    }
}

#[test]
fn a_failure_in_a_run_that_measures_the_nodes_fails_the_test() {
    let scenario = r#"{ "name": "pair", "nodes": 2, "protocol": { "pair": {} }, "workload": { "echo": {} },
        "nemesis": { "kinds": ["pause"] } }"#;
    let output = run_as_test(scenario, |text| storms::<Pair>(text).assert_pass_within(Budget::Cases(1)));
    assert_says(&output, 101, &["with the seed 0 is shrinking a failure", "the queue overflows"]);
}
