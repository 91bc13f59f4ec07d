//! What each request or flow of a history has certainly done to its id, and what it may have done.
//!
//! This module knows no listing.

use rumormill_engine::workload::{Entry, Outcome, Phase, Reason};
use rumormill_search::judging::summary::programs::WrongWrites;
use serde_json::Value;

use crate::deployment::http::{
    HttpError, HttpRequest, HttpResponse, Stage, is_write, names_record, to_write_kind,
};
use crate::process::Body;

/// Returns whether an acknowledged request must show in a listing.
pub(super) type IsDue<'a> = &'a dyn Fn(&Entry<Body, Body>) -> bool;

/// A request or a flow that stores an id.
#[derive(Clone)]
pub(super) struct Write {
    pub(super) id: String,
    pub(super) key: Option<Value>,
    /// The types of its requests that store something.
    pub(super) kind: String,
    /// Its position in the history.
    pub(super) position: usize,
    pub(super) fate: Fate,
    /// Whether a DELETE of its flow may have had an effect.
    pub(super) may_be_deleted: bool,
    /// Whether the simulator may have repeated it, which a server need not recognise.
    pub(super) is_final: bool,
    /// Whether an attempt that was given up may take effect after the acknowledged one.
    pub(super) is_repeated: bool,
}

/// What has become of an id, from the least to the most that a listing must show.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fate {
    Refused,
    Deleted,
    Unknown,
    Stored,
}

/// Whether one request has had an effect.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect {
    Impossible,
    Possible,
    Certain,
}

/// Returns the writes of a history in its order.
/// With `of`, only requests of those types count as storing an id.
pub(super) fn list_writes(
    history: &[Entry<Body, Body>],
    of: Option<&[String]>,
    is_due: IsDue<'_>,
) -> Vec<Write> {
    history.iter().enumerate().filter_map(|(position, entry)| to_write(position, entry, of, is_due)).collect()
}

fn to_write(
    position: usize,
    entry: &Entry<Body, Body>,
    of: Option<&[String]>,
    is_due: IsDue<'_>,
) -> Option<Write> {
    let fields: Value = serde_json::from_str(&entry.request.text).ok()?;
    let id = fields["id"].as_str().filter(|id| !id.is_empty())?;
    let request = HttpRequest::from_json(&entry.request.text);

    // For a client of the user's own, any request with an id is a write.
    let own = vec![(fields["type"].as_str().unwrap_or_default(), "POST")];
    let steps = request.as_ref().map_or(own, HttpRequest::list_planned_steps);
    let write_kind = to_write_kind(&steps);
    let is_counted = |kind: &str, method: &str| {
        is_write(method) && of.is_none_or(|of| of.iter().any(|named| named == kind || *named == write_kind))
    };
    if !steps.iter().any(|(kind, method)| is_counted(kind, method)) {
        return None;
    }

    let sent_count = request.as_ref().map_or(1, |request| request.steps().count());
    let mut effects = list_effects(entry, sent_count);
    effects.resize(steps.len(), Effect::Impossible);
    let mut fate = Fate::Refused;
    let mut may_be_deleted = false;
    for (index, (&(kind, method), effect)) in steps.iter().zip(effects).enumerate() {
        if is_counted(kind, method) {
            fate = fate.after_write(effect);
        } else if method == "DELETE" && effect != Effect::Impossible {
            let step = request.as_ref().and_then(|request| request.steps().nth(index));
            let is_own = step.is_some_and(|step| names_record(kind, &step.body));
            fate = fate.after_delete(if is_own { effect } else { Effect::Possible });
            may_be_deleted = true;
        }
    }

    let is_final = entry.phase == Phase::Final;
    let is_repeated = is_final || is_repeated(entry);
    if (fate != Fate::Refused && !is_due(entry)) || (fate == Fate::Deleted && is_repeated) {
        fate = Fate::Unknown;
    }

    Some(Write {
        id: id.to_owned(),
        key: fields.get("key").cloned(),
        kind: write_kind,
        position,
        fate,
        may_be_deleted,
        is_final,
        is_repeated,
    })
}

impl Write {
    pub(super) fn to_wrong(&self, symptom: &'static str) -> WrongWrites {
        WrongWrites { symptom, request: self.kind.clone() }
    }
}

impl Fate {
    /// Any write of a flow may be the one that puts its id into a listing, as with a draft that is then
    /// published.
    fn after_write(self, effect: Effect) -> Fate {
        match (effect, self) {
            (Effect::Certain, _) => Fate::Stored,
            (Effect::Possible, _) | (Effect::Impossible, Fate::Stored) => Fate::Unknown,
            (Effect::Impossible, Fate::Refused | Fate::Deleted | Fate::Unknown) => self,
        }
    }

    fn after_delete(self, effect: Effect) -> Fate {
        match (effect, self) {
            (Effect::Certain, Fate::Stored | Fate::Unknown) => Fate::Deleted,
            (Effect::Possible, Fate::Stored) => Fate::Unknown,
            (Effect::Certain | Effect::Possible | Effect::Impossible, _) => self,
        }
    }
}

/// Returns the effect of each request of an operation that has `count` of them.
pub(super) fn list_effects(entry: &Entry<Body, Body>, count: usize) -> Vec<Effect> {
    let error = match &entry.outcome {
        Outcome::Ok(_) => return vec![Effect::Certain; count],
        _ if entry.phase == Phase::Final => None,
        Outcome::Fail(_) => return vec![Effect::Impossible; count],
        Outcome::Info(Reason::Rejected(error)) => HttpError::of(&entry.request.text, error),
        Outcome::Info(_) | Outcome::Open => None,
    };

    let (number, effect) = match error.map(|error| error.stage) {
        None | Some(Stage::Page(_) | Stage::AfterRetry(_)) => return vec![Effect::Possible; count],
        Some(Stage::First) => (1, Effect::Possible),
        Some(Stage::InDoubt(number)) => (number, Effect::Possible),
        Some(Stage::Failed(number) | Stage::Login { before: number, .. }) => (number, Effect::Impossible),
    };

    let mut effects = vec![Effect::Certain; number.saturating_sub(1).min(count)];
    effects.push(effect);
    effects.resize(count, Effect::Impossible);
    effects
}

/// Returns whether the client may have made an attempt whose outcome is unknown, before one that succeeded.
pub(super) fn is_repeated(entry: &Entry<Body, Body>) -> bool {
    let Outcome::Ok(response) = &entry.outcome else { return false };
    serde_json::from_str::<HttpResponse>(&response.text).is_ok_and(|response| response.is_repeated)
}
