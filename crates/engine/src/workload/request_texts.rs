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
pub type DescribeRequest = fn(&str) -> Option<String>;

/// The built-in workloads that have words for their requests.
const WORDINGS: &[DescribeRequest] =
    &[describe::<LinKv>, describe::<Kafka>, describe::<ListAppend>, describe::<RwRegister>];

/// Finds the function that described the `cited` requests, so that other requests can be described alike.
/// Evidence does not name its workload, so this tries the built-in ones, and takes the first that gives the
/// stored text for some cited request. Returns `None` if none does.
pub fn find_wording(cited: &[CitedOperation]) -> Option<DescribeRequest> {
    WORDINGS.iter().copied().find(|wording| cited.iter().any(|operation| reproduces(*wording, operation)))
}

/// Returns whether `wording` gives the text that the evidence has for a request.
fn reproduces(wording: DescribeRequest, operation: &CitedOperation) -> bool {
    let Some(body) = &operation.request else { return false };
    wording(&body.text()).is_some_and(|text| text == operation.request_text)
}

/// Parses a JSON body as a request of `W`, and describes it. Returns `None` if either step gives nothing.
fn describe<W: Workload>(body: &str) -> Option<String> {
    #[derive(Deserialize)]
    struct Tagged {
        r#type: String,
    }
    let tag = serde_json::from_str::<Tagged>(body).ok()?.r#type;
    W::describe_request(&decode(&tag, body).ok()?)
}
