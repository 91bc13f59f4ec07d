//! The workload `requests`: the system file has templates or a command for the requests, and its checks judge
//! the responses.
//!
//! So this module draws no request, and knows what none of them means.
//! It only demands that the final requests succeed, and some of the others.

use std::collections::BTreeSet;
use std::fmt;

use rumormill_engine::watch::descriptions::describe_payload;
use rumormill_engine::workload::echo::Event;
use rumormill_engine::workload::forgiven::{Forgivable, forgive};
use rumormill_engine::workload::load::Load;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::recovery::RecoveryPlan;
use rumormill_engine::workload::{
    Citation, EntryOf, Figure, Judged, Metric, Operation, Outcome, Phase, Problem, Reason, RunContext,
    RunFigures, Synopsis, Verdict, Workload,
};
use rumormill_node::base::rounded::format_time;
use rumormill_node::base::text::{format_count, printable, truncate_chars};
use rumormill_node::id::Members;
use rumormill_node::node::Interface;
use rumormill_node::rng::Key;
use rumormill_node::time::Time;
use rumormill_node::wire::JsonBody;
use rumormill_programs::deployment::REQUESTS;
use rumormill_programs::deployment::http::{HttpError, HttpRequest, HttpResponse, is_refusal, to_quote};
use serde::de::{EnumAccess, IgnoredAny, VariantAccess as _, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use super::placeholder::Stub;

/// Maximum length of a request or a response in a report, in characters.
const MAX_TEXT_CHARS: usize = 160;

/// Minimum number of failed requests that leave a run without a verdict.
/// A fixed server may be right to refuse the few of a shrunk failure.
const MIN_FAILED_REQUESTS: usize = 3;

/// The workload.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Requests;

/// A request or a response: any JSON object with a `type`, as its program has written it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
pub(crate) struct AnyBody(JsonBody);

/// Bodies are decoded as enums whose variant is their `type`. This one has every variant.
impl<'de> Deserialize<'de> for AnyBody {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<AnyBody, D::Error> {
        struct AnyVariant;
        impl<'de> Visitor<'de> for AnyVariant {
            type Value = AnyBody;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object with a `type`")
            }
            fn visit_enum<A: EnumAccess<'de>>(self, body: A) -> Result<AnyBody, A::Error> {
                body.variant::<IgnoredAny>()?.1.newtype_variant().map(AnyBody)
            }
        }

        deserializer.deserialize_enum("AnyBody", &[], AnyVariant)
    }
}

impl Interface for Requests {
    type Request = AnyBody;
    type Response = AnyBody;
    type Event = Event;
}

impl Stub for Requests {
    fn respond(_: AnyBody) -> AnyBody {
        AnyBody(JsonBody::new(r#"{"type": "ok"}"#.to_owned()))
    }
}

impl Workload for Requests {
    const NAME: &'static str = REQUESTS;
    const ABOUT: &'static str = "clients send the requests of a system file, and its checks judge them";
    const METRICS: &'static [Figure] = &[
        Figure::count("attempts", "the requests that were sent").headline(),
        Figure::gain("acknowledged", "the requests that succeeded").headline(),
    ];
    type Config = Load;
    type Witness = ();
    type Figures = ();

    fn draw(_: &Load, _: &Members, _: u32, _: Key) -> Vec<Operation<AnyBody>> {
        Vec::new()
    }

    /// No request is known to be harmless, so before the checks only the readiness of the servers is awaited.
    /// Probes follow them.
    fn recovery_plan(_: &Load, _: &[EntryOf<Self>]) -> Option<RecoveryPlan<AnyBody, AnyBody>> {
        Some(RecoveryPlan::default())
    }

    fn answers(_: &AnyBody, _: &AnyBody) -> bool {
        true
    }

    fn describe_request(request: &AnyBody) -> Option<String> {
        HttpRequest::from_json(&request.0.text).map(|request| shorten(&request))
    }

    fn describe_response(response: &AnyBody) -> Option<String> {
        if response.0.text.contains("\"http_ok\"")
            && let Ok(response) = serde_json::from_str::<HttpResponse>(&response.0.text)
        {
            return Some(shorten(&response));
        }
        let text = describe_payload(response, MAX_TEXT_CHARS);
        let (tag, fields) = text.split_once(' ').unwrap_or((&text, "ok"));
        tag.ends_with("_ok").then(|| fields.to_owned())
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        Synopsis::new(match run.metric("attempts") {
            Metric::Count(count @ 1..) => {
                format!("{} of {} succeeded", run.succeeded, format_count(count, "request"))
            }
            _ => "No server failed".to_owned(),
        })
    }

    fn witness(_: &Members) {}

    fn judge(history: &[EntryOf<Self>], (): &(), run_context: &RunContext<'_>) -> Judged<()> {
        let is_ok = |entry: &&EntryOf<Self>| matches!(entry.outcome, Outcome::Ok(_));
        let failed = history.iter().find(|entry| entry.phase == Phase::Final && !is_ok(entry));
        let problem = failed.map(|entry| {
            let others =
                if run_context.members.present_count() > 1 { ", and no other node served it" } else { "" };
            let text = format!(
                "after the faults, a final request to {} did not succeed{others}{}",
                entry.node,
                quote_http_error(entry)
            );
            run_context.cite(Problem::new(ProblemKind::Silent, text), || Citation::of(entry.invoked))
        });

        // The checks of a system do not demand the effects of these requests.
        let in_grace = history
            .iter()
            .filter(is_ok)
            .filter(|entry| run_context.fault_log.forgives_loss(entry.completed.at));
        forgive(run_context, Forgivable::RequestInGrace, in_grace.count());

        let mut judged = Judged::new(problem.into_iter().collect::<Vec<_>>());
        let ok_count = history.iter().filter(is_ok).count();
        if let Some(text) = find_standstill(history, run_context).filter(|_| judged.problems.is_empty()) {
            judged.problems.push(Problem::new(ProblemKind::NothingWasAnswered, text));
            judged.strict = Verdict::Unknown;
            judged.maelstrom = Verdict::Unknown;
        } else if judged.problems.is_empty() && ok_count == 0 && !history.is_empty() {
            judged.strict = Verdict::Unknown;
            judged.maelstrom = Verdict::Unknown;
        }

        judged
            .with("attempts", Metric::Count(history.len() as u64))
            .with("acknowledged", Metric::Count(ok_count as u64))
    }
}

fn shorten(text: &dyn fmt::Display) -> String {
    printable(&truncate_chars(&to_quote(&text.to_string()), MAX_TEXT_CHARS))
}

/// Returns a sentence with the error that an HTTP request has got, after a full stop, or "".
fn quote_http_error(entry: &EntryOf<Requests>) -> String {
    let json = &entry.request.0.text;
    if let Outcome::Fail(Reason::Rejected(error)) | Outcome::Info(Reason::Rejected(error)) = &entry.outcome
        && let Some((request, error)) = HttpRequest::from_json(json).zip(HttpError::of(json, error))
    {
        return format!(". `{}` got {}", shorten(&request.kind), shorten(&error));
    }
    String::new()
}

/// Describes a load that has stopped succeeding for good, if several of its failures came before the first
/// fault.
///
/// After a success, a refusal may be right, as when a shop is sold out. So then only other failures count,
/// and only at nodes that have served: a follower may fail every request.
fn find_standstill(history: &[EntryOf<Requests>], run_context: &RunContext<'_>) -> Option<String> {
    // The log of faults lacks the outages that deviations cause.
    let outages = run_context.crashes.iter().chain(run_context.wipes).map(|(_, at)| *at);
    let starts = run_context.fault_log.periods().into_iter().map(|fault| fault.from);
    let first_fault = starts.chain(outages).min().unwrap_or(Time::MAX);
    let load: Vec<_> = history.iter().filter(|entry| entry.phase == Phase::Storm).collect();
    let last_success = load.iter().rposition(|entry| matches!(entry.outcome, Outcome::Ok(_)));
    let successes = load.iter().filter(|entry| matches!(entry.outcome, Outcome::Ok(_)));
    let servers: BTreeSet<_> = successes.map(|entry| entry.node).collect();
    let counts = |entry: &&&EntryOf<Requests>| match &entry.outcome {
        _ if last_success.is_some() && !servers.contains(&entry.node) => false,
        Outcome::Fail(Reason::Rejected(error)) | Outcome::Info(Reason::Rejected(error)) => {
            entry.completed.at < first_fault
                && (last_success.is_none() || !is_refusal(&entry.request.0.text, error))
        }
        Outcome::Info(_) => entry.completed.at < first_fault,
        Outcome::Fail(_) => entry.completed.at < first_fault && last_success.is_none(),
        Outcome::Ok(_) | Outcome::Open => false,
    };

    let rest = &load[last_success.map_or(0, |index| index + 1)..];
    (rest.iter().filter(counts).count() >= MIN_FAILED_REQUESTS).then(|| {
        let since = last_success.map(|_| format!(" from {} on", format_time(rest[0].invoked.at)));
        format!(
            "every request of the load{} failed, also while there was no fault{}",
            since.unwrap_or_default(),
            quote_http_error(rest[0])
        )
    })
}
