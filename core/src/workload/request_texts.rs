//! Words for requests of which only the JSON is known, so that a diagram writes all requests as the evidence
//! writes the cited ones.

use serde::Deserialize;

use super::Workload;
use super::evidence::CitedOperation;
use super::kafka::Kafka;
use super::lin_kv::LinKv;
use super::txn::{ListAppend, RwRegister};
use crate::node::wire::decode;

/// A workload's [`describe_request`](Workload::describe_request), for a JSON body.
pub(crate) type DescribeRequest = fn(&str) -> Option<String>;

/// Returns the wording of the built-in workload that reproduces the text of a cited request, if there is one.
pub(crate) fn find_wording(cited: &[CitedOperation]) -> Option<DescribeRequest> {
    let wordings: [DescribeRequest; 4] =
        [describe::<LinKv>, describe::<Kafka>, describe::<ListAppend>, describe::<RwRegister>];
    wordings.into_iter().find(|wording| cited.iter().any(|operation| reproduces(*wording, operation)))
}

/// Returns whether `wording` gives the text that the evidence has for a request.
fn reproduces(wording: DescribeRequest, operation: &CitedOperation) -> bool {
    let Some(body) = &operation.request else { return false };
    wording(&body.text()).is_some_and(|text| text == operation.request_text)
}

fn describe<W: Workload>(body: &str) -> Option<String> {
    #[derive(Deserialize)]
    struct Tagged {
        r#type: String,
    }
    let tag = serde_json::from_str::<Tagged>(body).ok()?.r#type;
    W::describe_request(&decode(&tag, body).ok()?)
}
