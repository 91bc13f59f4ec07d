//! Checks that each request has a response of its type, and that reads list what their node has got.

use std::collections::BTreeSet;

use serde_json::Value;

use super::conduct::{Conduct, Request};
use super::mistakes::{Finding, Mistake, format_source, quote};
use super::trial::Trial;

pub(super) fn check(trial: &Trial, conduct: &Conduct) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (index, request) in conduct.requests.iter().enumerate() {
        let node = request.node;
        match (&request.response, request.result()) {
            (None, _) => findings.push((Mistake::NoResponse, format!("{node} did not answer {request}."))),
            (Some(response), None) => {
                let example = format!("{node} answered {request} only with {}.", quote(response));
                findings.push((Mistake::NoResponse, example));
            }
            (_, Some(result)) if request.body["type"] == "read" => {
                let flaw = find_flaw(request, result, &conduct.requests[..index], conduct);
                findings.extend(flaw.map(|flaw| (Mistake::WrongRead, format!("A read of {node} {flaw}."))));
            }
            (_, Some(_)) => {}
        }
    }

    if conduct.requests.len() < trial.requests.len() {
        let example =
            format!("The nodes took only {} of {} requests.", conduct.requests.len(), trial.requests.len());
        findings.push((Mistake::NoResponse, example));
    }
    findings
}

/// Returns what is wrong with the result of a read, as the end of a sentence.
fn find_flaw(read: &Request, result: &Value, earlier: &[Request], conduct: &Conduct) -> Option<String> {
    let Some(items) = result["messages"].as_array() else {
        return Some(format!("has no list `messages`: {}", quote(result)));
    };

    let own_requests = earlier.iter().filter(|request| request.node == read.node);
    let from_client: BTreeSet<i64> =
        own_requests.filter_map(|request| request.body["message"].as_i64()).collect();
    let has_got = |value: &i64| {
        from_client.contains(value)
            || u32::try_from(*value).is_ok_and(|value| conduct.handlings.contains_key(&(read.node, value)))
    };

    let mut listed = BTreeSet::new();
    for item in items {
        let Some(value) = item.as_f64().map(|number| number as i64).filter(has_got) else {
            return Some(format!("lists {}, which the node never got", quote(item)));
        };
        if !listed.insert(value) {
            return Some(format!("lists {value} twice"));
        }
    }

    if let Some(missing) = from_client.difference(&listed).next() {
        return Some(format!("lacks {missing}, which the node had got from a client"));
    }

    let missing = read.known_values.iter().find(|value| !listed.contains(&i64::from(**value)))?;
    let source = format_source(conduct.handlings[&(read.node, *missing)].sources[0]);
    Some(format!("lacks {missing}, which the node had got from {source}"))
}
