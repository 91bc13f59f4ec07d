//! Gives the calls that steps have made on models to the judge of `Linearizable`. A run may have several
//! models, whose types only their calls know.

use std::any::{Any, TypeId};
use std::collections::BTreeMap;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::workload::model::{Linearizable, Model};
use rumormill_engine::workload::{HistoryIndex, Judged, Outcome, Reason, RunContext};
use rumormill_node::NodeId;
use rumormill_node::node::ErrorCode;
use serde::{Deserialize, Serialize};

use super::calls::{judge_calls, to_entry, to_rejection};
use super::workload::{Event, Events, Execution, History};

/// A call on a model. Diagrams and hashes have only its text.
#[derive(Clone, Serialize, Deserialize)]
pub struct ModelCall {
    call: String,
    #[serde(skip)]
    data: Option<CallData>,
}

#[derive(Clone)]
struct CallData {
    model: TypeId,
    judge: JudgeModel,
    request: Rc<dyn Any>,
    outcome: Outcome<Rc<dyn Any>>,
    execution: Execution,
}

type JudgeModel = fn(&[(NodeId, &CallData)], &History, &RunContext<'_>) -> Judged<()>;

impl ModelCall {
    /// Returns a call of the step with this id, whose outcome is unknown so far.
    pub(crate) fn begin<M: Model>(request: &M::Request, id: u64, began: HistoryIndex) -> ModelCall {
        let data = CallData {
            model: TypeId::of::<M>(),
            judge: judge_model::<M>,
            request: Rc::new(request.clone()),
            outcome: Outcome::Info(Reason::TimedOut),
            execution: Execution { id, began, ended: began },
        };
        ModelCall { call: format!("{request:?}"), data: Some(data) }
    }

    /// Returns the same call with its response, or with `None` if it has had no effect.
    pub(crate) fn end<M: Model>(mut self, response: Option<&M::Response>, ended: HistoryIndex) -> ModelCall {
        let data = self.data.as_mut().expect("a step has begun this call");
        data.execution.ended = ended;
        match response {
            Some(response) => {
                data.outcome = Outcome::Ok(Rc::new(response.clone()));
                self.call += &format!(" → {response:?}");
            }
            None => {
                data.outcome = to_rejection(ErrorCode::Abort);
                self.call += " → refused";
            }
        }
        self
    }
}

impl Hash for ModelCall {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.call.hash(hasher);
    }
}

impl fmt::Debug for ModelCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.call)
    }
}

/// Returns the verdict on each model of a run.
pub(super) fn judge_models(history: &History, events: &Events, context: &RunContext<'_>) -> Vec<Judged<()>> {
    // By their beginnings, so that the end of a call replaces what was known before.
    let mut models = IndexMap::<TypeId, BTreeMap<HistoryIndex, _>>::default();
    for (_, node, event) in events {
        if let Event::Calls(call) | Event::Gets(call) = event
            && let Some(data) = &call.data
        {
            models.entry(data.model).or_default().insert(data.execution.began, (*node, data));
        }
    }

    let judge = |calls: Vec<(NodeId, &CallData)>| (calls[0].1.judge)(&calls, history, context);
    models.into_values().map(|calls| judge(calls.into_values().collect())).collect()
}

fn judge_model<M: Model>(
    calls: &[(NodeId, &CallData)],
    history: &History,
    context: &RunContext<'_>,
) -> Judged<()> {
    fn to_owned<T: Clone + 'static>(value: &Rc<dyn Any>) -> T {
        value.downcast_ref::<T>().expect("the calls on a model have its types").clone()
    }

    let mut entries = Vec::new();
    for (node, CallData { request, outcome, execution, .. }) in calls {
        let outcome = match outcome {
            Outcome::Ok(response) => Outcome::Ok(to_owned(response)),
            Outcome::Fail(reason) => Outcome::Fail(reason.clone()),
            Outcome::Info(_) | Outcome::Open => Outcome::Info(Reason::TimedOut),
        };
        let Execution { id, began, ended } = *execution;
        entries.push((id, to_entry(*node, (began, ended), to_owned(request), outcome)));
    }
    judge_calls::<Linearizable<M>>(entries, history, context)
}
