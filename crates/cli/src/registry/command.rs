//! The workload `command`, for systems that fit no other: each client runs a program once, and its exit
//! status decides.
//!
//! This module does not know how the program runs. To the judge, a run of it is one request.

use rumormill_engine::workload::echo::Event;
use rumormill_engine::workload::load::Load;
use rumormill_engine::workload::recovery::RecoveryPlan;
use rumormill_engine::workload::{
    Citation, Entry, EntryOf, Figure, Judged, Metric, Operation, Outcome, Phase, Problem, ReadOrWrite,
    Reason, RunContext, RunFigures, Synopsis, Verdict, Workload,
};
use rumormill_node::base::rounded::format_time;
use rumormill_node::id::{ClientId, Members, NodeId};
use rumormill_node::node::Interface;
use rumormill_node::rng::Key;
use rumormill_node::time::Time;
use serde::{Deserialize, Serialize};

use super::placeholder::Stub;

/// The name of the workload, and of the protocol that a program replaces.
pub(crate) const NAME: &str = "command";

/// The workload.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Command;

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Request {
    Run,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Response {
    /// The program has ended. A signal counts as in a shell: as 128 and its number.
    RunOk { status: i32 },
}

impl Interface for Command {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}

impl Workload for Command {
    const NAME: &'static str = NAME;
    const ABOUT: &'static str = "each client runs the command of --client once; it must exit with status 0";
    const METRICS: &'static [Figure] = &[
        Figure::count("attempts", "the commands that were started").headline(),
        Figure::gain("acknowledged", "the commands that ended").headline(),
    ];
    type Config = Load;
    type Witness = ();
    type Figures = ();

    fn draw(_: &Load, members: &Members, clients: u32, _: Key) -> Vec<Operation<Request>> {
        let to_operation = |client| Operation {
            at: Time::ZERO,
            client: ClientId(client),
            node: NodeId(client % members.id_count()),
            request: Request::Run,
            effect: ReadOrWrite::Changes,
            phase: Phase::Storm,
        };
        (0..clients).map(to_operation).collect()
    }

    /// A command need not tolerate a second run, so only the readiness of the servers is checked.
    fn recovery_plan(_: &Load, _: &[EntryOf<Self>]) -> Option<RecoveryPlan<Request, Response>> {
        Some(RecoveryPlan::default())
    }

    fn describe_response(Response::RunOk { status }: &Response) -> Option<String> {
        Some(format!("exit status {status}"))
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        let subject = if run.succeeded == 1 { "The command" } else { "All commands" };
        Synopsis::new(format!("{subject} exited with status 0"))
    }

    fn witness(_: &Members) {}

    fn judge(history: &[EntryOf<Command>], (): &(), run_context: &RunContext<'_>) -> Judged<()> {
        let mut problems = Vec::new();
        let mut ended_count = 0;
        for Entry { client, invoked, completed, outcome, .. } in history {
            let end = format_time(completed.at);
            ended_count += u64::from(matches!(outcome, Outcome::Ok(_)));
            let problem = match outcome {
                Outcome::Ok(Response::RunOk { status: 0 }) => continue,
                Outcome::Ok(Response::RunOk { status }) => Problem::new(
                    "command failed",
                    format!("the command of {client} exited with status {status} at {end}"),
                ),
                Outcome::Info(Reason::TimedOut) => Problem::new(
                    "command hangs",
                    format!("the command of {client} had not ended at {end}; --timeout gives it more time"),
                ),
                // The run was interrupted, or a fault took down the node on which the command ran.
                Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => continue,
            };

            problems.push(run_context.cite(problem, || Citation::of(*invoked)));
        }

        let mut judged = Judged::new(problems);
        if judged.problems.is_empty() && ended_count == 0 {
            judged.strict = Verdict::Unknown;
            judged.maelstrom = Verdict::Unknown;
        }

        judged
            .with("attempts", Metric::Count(history.len() as u64))
            .with("acknowledged", Metric::Count(ended_count))
    }
}

impl Stub for Command {
    fn respond(Request::Run: Request) -> Response {
        Response::RunOk { status: 0 }
    }
}
