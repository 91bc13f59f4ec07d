//! The one workload of all tests. A request is the name of a step with a number, so it can be saved and
//! shrunk.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::ops::Range;
use std::panic::Location;
use std::sync::Arc;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::HistoryIndex;
use rumormill_engine::workload::load::Load;
use rumormill_engine::workload::recovery::RecoveryPlan;
use rumormill_engine::workload::{EntryOf, Judged, Operation, Outcome, ReadOrWrite, RunContext, Workload};
use rumormill_node::node::Interface;
use rumormill_node::node::wire::variant::read_variant;
use rumormill_node::rng::Key;
use rumormill_node::rng::Stream;
use rumormill_node::time::{Span, Time};
use rumormill_node::{Members, NodeId};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::causes::SeenCauses;
use super::crowds::{aim_crowd, insert_crowd};
use super::delivery::Message;
use super::models::ModelCall;
use super::overload::LoadSample;
use crate::error::{Details, Error, Refusal};
use crate::names::intern;
use crate::outline::Outline;
use crate::plan::END_OF_RUN;
use crate::session::Session;
use crate::session::link::Link;
use crate::session::remedy::Remedy;

/// Number of ids that are shuffled together. Values that grow with time would hide the bugs of code that
/// breaks ties by value.
const SHUFFLED_IDS: usize = 32;

/// The ids of a run begin below this number. They seed the choices of steps, so runs must differ in them.
/// They are also the values of registers, which some protocols keep in 16 bits.
const FIRST_ID_BOUND: u64 = 20_000;

/// The mean number of steps that begin together in a run with bursts.
const MEAN_BURST_SIZE: u64 = 3;

/// Time after which the simulator no longer waits for the response to a step. An event then has its result.
pub const REQUEST_TIMEOUT: Span = Span::from_secs(30);

const FINAL_REQUEST: Request = Request { step: END_OF_RUN, id: 0 };

pub struct Steps;

pub type History = [EntryOf<Steps>];
pub type Events = [(Time, NodeId, Event)];

#[derive(Clone, Copy, Debug, Hash)]
pub struct Request {
    pub step: &'static str,
    pub id: u64,
}

#[derive(Serialize, Deserialize)]
struct RequestFields {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    id: Option<u64>,
}

impl Serialize for Request {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let fields = RequestFields { id: Some(self.id).filter(|id| *id > 0) };
        serializer.serialize_newtype_variant("Request", 0, self.step, &fields)
    }
}

impl<'de> Deserialize<'de> for Request {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Request, D::Error> {
        let (step, RequestFields { id }) = read_variant(deserializer)?;
        Ok(Request { step: intern(&step), id: id.unwrap_or(0) })
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    Ok(Success),
    /// The step may have had its effect. If that fails the run, an event says so.
    Failed {
        error: String,
        /// `Some` for an unknown outcome, unless an event has it.
        #[serde(skip)]
        unknown: Option<Box<Unknown>>,
    },
    /// The step has not begun, because its host was busy or had no process.
    Skipped,
    /// The host has not ended its run, for this reason.
    #[serde(rename = "stuck")]
    NotYet(Failure),
    /// The host waits for another one.
    Waiting,
}

/// As for [`Success`], the hash has only what is written as JSON.
impl Hash for Response {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        std::mem::discriminant(self).hash(hasher);
        match self {
            Response::Ok(success) => success.hash(hasher),
            Response::Failed { error, .. } => error.hash(hasher),
            Response::NotYet(failure) => failure.hash(hasher),
            Response::Skipped | Response::Waiting => {}
        }
    }
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Event {
    Writes {
        key: String,
        value: u64,
        #[serde(skip)]
        began: Option<HistoryIndex>,
    },
    /// A step has succeeded, and no client waits for its response. After the faults, it has used registers.
    Succeeds(Success),
    Fails(Failure),
    /// A step has an unknown outcome, and no client waits for its response.
    GivesUp(Unknown),
    Sends(Message),
    Acknowledged(Message),
    Receives(Message),
    /// A call that may change a register begins.
    Begins(TimedCall),
    Completes(TimedCall),
    /// Such a call has ended without an effect.
    Refused(TimedCall),
    /// A host has a deadlock at the end of the run. That alone does not fail it.
    Deadlock(StuckThreads),
    /// A call on a model begins.
    #[serde(rename = "starts")]
    Calls(ModelCall),
    /// It has ended with a response, or without an effect.
    #[serde(rename = "ends")]
    Gets(ModelCall),
    /// A second of a steady load has passed.
    Load(LoadSample),
}

/// Threads of one host that wait for locks, apparently forever.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StuckThreads {
    pub host: NodeId,
    /// The words for the place of each thread. They depend on the symbols of the program.
    #[serde(skip)]
    pub places: String,
}

/// As for [`Success`], the hash has only what is written as JSON.
impl Hash for StuckThreads {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.host.hash(hasher);
    }
}

/// A call on a register that has times of its own. It writes a value, finds one, or does both at one instant.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TimedCall {
    pub(crate) key: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) finds: Option<Reading>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) writes: Option<u64>,
    /// It has the id of the step, and ends where it begins until the call has returned.
    #[serde(skip)]
    pub(crate) execution: Option<Execution>,
}

/// As for [`Success`], the hash has only what is written as JSON.
impl Hash for TimedCall {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (&self.key, self.finds, self.writes).hash(hasher);
    }
}

/// An unknown outcome of a step, with what its host knows about its [causes](super::causes).
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Unknown {
    pub failure: Failure,
    #[serde(skip)]
    pub period: Range<Time>,
    #[serde(skip)]
    pub causes: SeenCauses,
}

impl Hash for Unknown {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.failure.hash(hasher);
    }
}

/// What the judge of registers must know of a step that has succeeded. Diagrams show only its reads.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Success {
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub read: BTreeMap<String, Reading>,
    /// `None` if it has used no register.
    #[serde(skip)]
    pub execution: Option<Execution>,
    /// Whether it is a step of the load that has outlasted [`REQUEST_TIMEOUT`].
    #[serde(skip)]
    pub is_overdue: bool,
    /// `Some` if it has taken longer than its bound, and its host has seen no cause.
    #[serde(skip)]
    pub overrun: Option<Box<Failure>>,
}

/// What a step has read from a register. It is no `Option`, because diagrams leave out a `null`.
#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reading {
    Nothing,
    #[serde(untagged)]
    Value(u64),
}

impl From<Option<u64>> for Reading {
    fn from(value: Option<u64>) -> Reading {
        value.map_or(Reading::Nothing, Reading::Value)
    }
}

/// The simulator requires that a response has the same hash after it was written as JSON and read again.
impl Hash for Success {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.read.hash(hasher);
    }
}

pub fn find_success(entry: &EntryOf<Steps>) -> Option<&Success> {
    if let Outcome::Ok(Response::Ok(success)) = &entry.outcome { Some(success) } else { None }
}

/// When the closure of a step has run. Its request may have waited for earlier steps before that.
#[derive(Clone, Copy, Debug)]
pub struct Execution {
    pub id: u64,
    pub began: HistoryIndex,
    pub ended: HistoryIndex,
}

/// What has gone wrong in a closure of the test. Diagrams show only its name and its error.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Failure {
    /// The name of the closure, such as "main".
    #[serde(rename = "in")]
    pub action: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub error: String,
    #[serde(skip)]
    pub details: Details,
    #[serde(skip)]
    pub kind: FailureKind,
    #[serde(skip)]
    pub place: String,
    /// The id of its request, if it has one.
    #[serde(skip)]
    pub id: Option<u64>,
    /// The node that is to blame, if several report the same failure.
    #[serde(skip)]
    pub culprit: Option<NodeId>,
    /// Whether no node has done anything since the end of the run has begun.
    #[serde(skip)]
    pub is_of_idle_nodes: bool,
    /// Whether the error is the definite rejection of a node.
    #[serde(skip)]
    pub is_rejection: bool,
    /// How many steps and checks the end of the run has finished so far, on all hosts.
    #[serde(skip)]
    pub finished_count: u64,
}

/// As for [`Success`], the hash has only what is written as JSON.
impl Hash for Failure {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (&self.action, &self.error).hash(hasher);
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum FailureKind {
    #[default]
    Error,
    /// An error in one of the first runs, which have no faults.
    CalmError,
    /// An unknown outcome without a cause.
    Uncaused,
    /// An unknown outcome long after the last fault.
    Late,
    /// One that only a wrong clock explains. It fails only the run that illustrates its warning.
    WrongClock,
    Exit,
    /// The steps or checks of a host wait for its `main`.
    NoState,
    Hang,
    /// A step has exceeded its latency.
    Slow,
    /// A closure does not succeed, and its culprit has a deadlock.
    Deadlock,
    NoRecovery,
    /// The same for a client that is kept after unknown outcomes.
    BrokenClient,
    /// A script has returned an error.
    Script,
    ScriptHang,
    /// All hosts that have not ended their run wait for others.
    NoEnd,
    /// The nodes do not converge.
    Divergence,
}

impl Failure {
    pub fn new(kind: FailureKind, action: &str, error: &Error) -> Failure {
        Failure {
            error: error.text.clone(),
            details: error.details.clone(),
            is_rejection: error.refusal == Some(Refusal::Request),
            ..Failure::without_error(kind, action, error.place)
        }
    }

    /// Returns the call that could excuse it.
    pub fn find_remedy(&self) -> Option<Remedy> {
        use FailureKind::*;
        match self.kind {
            Error | CalmError if self.is_rejection => Some(Remedy::TryCall),
            // A string is probably a check of the test.
            Error | CalmError => (self.details != Details::Message).then_some(Remedy::OrUnknown),
            Exit => Some(Remedy::Restart),
            Hang => Some(Remedy::Timeout),
            BrokenClient => Some(Remedy::Reconnect),
            Late => Some(Remedy::RecoversWithin),
            Uncaused => Some(Remedy::Retry),
            WrongClock | NoState | Slow | NoRecovery | Script | ScriptHang | NoEnd | Divergence
            | Deadlock => None,
        }
    }

    pub fn without_error(kind: FailureKind, action: &str, place: &Location<'_>) -> Failure {
        Failure { action: action.to_owned(), kind, place: place.to_string(), ..Failure::default() }
    }
}

/// The settings of the workload in a scenario.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Settings {
    #[serde(flatten)]
    pub load: Load,
    #[serde(skip)]
    pub session: Link<dyn Session>,
    /// Whether an error that only a wrong clock explains fails this run, so that its warning has a diagram.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub forbids_clock_errors: bool,
    /// Whether steps come in groups that begin at one instant.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_bursts: bool,
    /// The number of further steps that begin at one instant, on a host whose steps overlap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crowd: Option<usize>,
}

impl Settings {
    /// Returns the settings of a load with so many steps per second.
    pub fn with_load(rate: f64, time_limit: Span) -> Settings {
        Settings { load: Load { rate, time_limit, ..Load::default() }, ..Settings::default() }
    }

    /// Returns those of a checked scenario, for a run of this session.
    pub fn of_run(scenario: &Scenario, session: Arc<dyn Session>) -> Settings {
        Settings { session: Link(Some(session)), ..scenario.workload_config::<Steps>() }
    }
}

impl AsRef<Load> for Settings {
    fn as_ref(&self) -> &Load {
        &self.load
    }
}

/// Returns each step of each host.
fn list_steps(outline: &Outline) -> Vec<(NodeId, &'static str)> {
    let mut steps = Vec::new();
    for (node, host) in (0..).map(NodeId).zip(&outline.hosts) {
        steps.extend(outline.roles[host.role].steps.keys().map(|step| (node, *step)));
    }
    steps
}

/// Gives each operation an id, and a random one of the `choices` with the client of its host.
fn assign_steps(operations: &mut [Operation<Request>], choices: &[(NodeId, &'static str)], rng: &mut Stream) {
    let ids = draw_ids(operations.len(), rng);
    for (operation, id) in operations.iter_mut().zip(ids) {
        let (node, step) = rng.pick_one(choices);
        operation.node = node;
        operation.client.0 = node.0;
        operation.request = Request { step, id };
    }
}

/// Draws consecutive ids from a random one on, and shuffles them in groups.
fn draw_ids(count: usize, rng: &mut Stream) -> Vec<u64> {
    let mut ids: Vec<u64> = (1 + rng.below(FIRST_ID_BOUND)..).take(count).collect();
    for group in ids.chunks_mut(SHUFFLED_IDS) {
        rng.shuffle(group);
    }
    ids
}

/// Moves most operations to the time of the one before. Many also repeat its step, on any host that has that
/// step, because most races are between two requests of one kind.
fn form_bursts(operations: &mut [Operation<Request>], choices: &[(NodeId, &str)], rng: &mut Stream) {
    for index in 1..operations.len() {
        if rng.below(MEAN_BURST_SIZE) == 0 {
            continue;
        }

        let Operation { at, node: previous_node, request: Request { step, .. }, .. } = operations[index - 1];
        let operation = &mut operations[index];
        operation.at = at;

        if rng.below(3) == 0 {
            let mut with_same_step = choices.to_vec();
            with_same_step.retain(|(_, name)| *name == step);
            // The steps of one host may take turns, so another host is preferred.
            if with_same_step.len() > 1 {
                with_same_step.retain(|(node, _)| *node != previous_node);
            }

            operation.node = rng.pick_one(&with_same_step).0;
            operation.client.0 = operation.node.0;
            operation.request.step = step;
        }
    }
}

impl Interface for Steps {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}

impl Workload for Steps {
    const NAME: &'static str = "host-steps";
    const ABOUT: &'static str = "hosts take the steps of a test";

    type Config = Settings;
    type Witness = Vec<(Time, NodeId, Event)>;
    type Figures = ();

    /// Draws the times of the load, and gives each operation a random step of a random host.
    /// The settings may then group the operations into bursts, and add a crowd.
    fn draw(settings: &Settings, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request>> {
        let outline = settings.session.outline();
        let mut choices = list_steps(outline);
        if choices.is_empty() {
            return Vec::new();
        }

        // The requests are placeholders until each gets its step and its id.
        let mut operations =
            settings.load.draw(members, clients, key, |_| (FINAL_REQUEST, ReadOrWrite::Changes));
        let crowd = settings.crowd.map_or_default(|size| insert_crowd(&mut operations, size));

        let mut rng = Key::new(key.stream().next_word(), "steps").stream();
        assign_steps(&mut operations, &choices, &mut rng);

        if settings.has_bursts {
            form_bursts(&mut operations, &choices, &mut rng);
        }
        if !crowd.is_empty() {
            choices.retain(|(node, _)| outline.roles[outline.hosts[node.index()].role].is_concurrent);
            aim_crowd(&mut operations[crowd], choices, &mut rng);
        }
        operations
    }

    fn final_request() -> Option<Request> {
        Some(FINAL_REQUEST)
    }

    /// The end of a run, which the hosts make themselves, takes its place.
    fn recovery_plan(_: &Settings, _: &History) -> Option<RecoveryPlan<Request, Response>> {
        None
    }

    fn is_of_idle_nodes(response: &Response) -> bool {
        matches!(response, Response::NotYet(Failure { is_of_idle_nodes: true, .. }))
    }

    fn is_read(request: &Request) -> bool {
        request.step == END_OF_RUN
    }

    fn answers(_: &Request, _: &Response) -> bool {
        true
    }

    fn describe_request(request: &Request) -> Option<String> {
        let Request { step, id } = request;
        Some(if *id == 0 { (*step).to_owned() } else { format!("{step} id {id}") })
    }

    fn describe_response(response: &Response) -> Option<String> {
        Some(match response {
            Response::Ok(Success { read, .. }) if read.is_empty() => "ok".to_owned(),
            Response::Ok(Success { read, .. }) => {
                let texts = read.values().map(|reading| match reading {
                    Reading::Nothing => "nothing".to_owned(),
                    Reading::Value(value) => value.to_string(),
                });
                texts.collect::<Vec<_>>().join(", ")
            }
            Response::Failed { error, .. } => error.clone(),
            Response::Skipped => "skipped".to_owned(),
            Response::NotYet(failure) if failure.error.is_empty() => {
                format!("`{}` still waits", failure.action)
            }
            Response::NotYet(failure) => failure.error.clone(),
            Response::Waiting => "waits".to_owned(),
        })
    }

    fn witness(_: &Members) -> Self::Witness {
        Vec::new()
    }

    fn judge(_: &[EntryOf<Self>], _: &Self::Witness, _: &RunContext<'_>) -> Judged<()> {
        unreachable!("`judge_by` replaces it")
    }

    fn judge_by(
        settings: &Settings,
        history: &[EntryOf<Self>],
        events: &Self::Witness,
        context: &RunContext<'_>,
    ) -> Judged<()> {
        super::judge(settings, history, events, context)
    }
}
