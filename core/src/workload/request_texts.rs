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
    let reproduces = |wording: &DescribeRequest, cited: &CitedOperation| {
        cited
            .request
            .as_ref()
            .and_then(|body| wording(&body.text()))
            .is_some_and(|text| text == cited.request_text)
    };

    wordings.into_iter().find(|wording| cited.iter().any(|cited| reproduces(wording, cited)))
}

fn describe<W: Workload>(body: &str) -> Option<String> {
    #[derive(Deserialize)]
    struct Tagged {
        r#type: String,
    }
    let tag = serde_json::from_str::<Tagged>(body).ok()?.r#type;
    W::describe_request(&decode(&tag, body).ok()?)
}
