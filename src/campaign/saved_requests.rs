//! Updates the requests of a saved failure after the load of its system file has changed.
//!
//! A saved failure lists its requests, but is judged by today's checks, which may need a new final request or a new name of a request.
//! With an unchanged load, it stays as it is.

use serde_json::{Map, Value};

use super::subject::Subject;
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::time::Time;
use crate::deployment::REQUESTS;
use crate::scenario::Scenario;
use crate::scenario::document::{Document, Raw};
use crate::sim::{Observer, TraceEvent};

/// Number of requests that the load prints as a sample of what it sends today.
const SAMPLE_SIZE: u32 = 200;

/// The type of a request, and the names of its fields.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Shape {
    name: String,
    fields: Vec<String>,
}

impl Shape {
    fn of(request: &Raw) -> Shape {
        let object: Map<String, Value> = serde_json::from_str(&request.0).unwrap_or_default();
        let name = object.get("type").and_then(Value::as_str).unwrap_or_default().to_owned();
        let mut fields = Vec::from_iter(object.keys().cloned());
        fields.sort();
        Shape { name, fields }
    }
}

/// Gives a saved scenario the final requests and the names of requests that the load has today. Returns a sentence for each change.
pub(crate) fn update(subject: Subject, saved: &mut Scenario) -> Vec<String> {
    let Some(sample) = sample_load(subject, saved) else { return Vec::new() };
    let mut changes = Vec::new();
    for (old, new) in find_renamed(subject, saved, &sample) {
        let finals = saved.system.iter_mut().flat_map(|system| &mut system.final_requests);
        let requests = saved.operations.iter_mut().flatten().map(|operation| &mut operation.request);
        for request in requests.chain(finals).filter(|request| Shape::of(request) == old) {
            *request = with_key(request, "type", &new.name.as_str().into());
        }
        changes.push(format!(
            "its requests `{}` do not succeed, so it sends them as `{}`, like the load",
            old.name, new.name
        ));
    }

    if let Some((system, present)) = saved.system.as_mut().zip(sample.system) {
        let merged = merge_final_requests(&system.final_requests, &present.final_requests);
        if merged != system.final_requests {
            system.final_requests = merged;
            changes.push("the load has other final requests than the file, so it sends those".to_owned());
        }
    }
    changes
}

/// Returns the scenario with the requests that the load prints today. `None` if there is no such load, or if it prints none.
fn sample_load(subject: Subject, saved: &Scenario) -> Option<Scenario> {
    if subject.system_file()?.clients.requests.is_none()
        || saved.workload.name != REQUESTS
        || saved.operations.is_none()
    {
        return None;
    }
    let mut open = Scenario { operations: None, nemesis: None, ..saved.clone() };
    let one_second = with_key(&open.workload.config, "time_limit", &"1s".into());
    open.workload.config = with_key(&one_second, "rate", &SAMPLE_SIZE.into());
    subject.protocol.resolve(&open)
}

/// Replaces a value in an object, and keeps the order of its keys.
fn with_key(object: &Raw, key: &str, value: &Value) -> Raw {
    let mut document = Document::parse("", &object.0).expect("the scenario was checked");
    document.set(&format!("{key}={value}")).expect("requests and settings are objects");
    Raw(document.root().json())
}

fn list_shapes(scenario: &Scenario) -> IndexSet<Shape> {
    scenario.operations.iter().flatten().map(|operation| Shape::of(&operation.request)).collect()
}

/// Returns the old and the new shape of each renamed request.
///
/// A request counts as renamed if the load lacks its type, has exactly one other type with the same fields, and it never succeeds without faults.
fn find_renamed(subject: Subject, saved: &Scenario, sample: &Scenario) -> IndexMap<Shape, Shape> {
    let old_shapes = list_shapes(saved);
    let new_shapes = list_shapes(sample);
    let mut renamed = IndexMap::default();
    for old in old_shapes.iter().filter(|old| new_shapes.iter().all(|new| new.name != old.name)) {
        let candidates =
            Vec::from_iter(new_shapes.difference(&old_shapes).filter(|new| new.fields == old.fields));
        if let [new] = candidates[..] {
            renamed.insert(old.clone(), new.clone());
        }
    }
    if renamed.is_empty() {
        return renamed;
    }

    let mut successes = Successes::default();
    let calm = Scenario { faults: Vec::new(), nemesis: None, deviations: Vec::new(), ..saved.clone() };
    subject.protocol.run(&calm, None, Some(&mut successes));
    for (index, operation) in saved.operations.iter().flatten().enumerate() {
        if successes.0.contains(&index) {
            renamed.shift_remove(&Shape::of(&operation.request));
        }
    }
    renamed
}

/// The indices of the requests that have succeeded.
#[derive(Default)]
struct Successes(IndexSet<usize>);

impl Observer for Successes {
    fn see(&mut self, _: Time, event: &TraceEvent<'_>) {
        if let TraceEvent::Response(index, _, _, Ok(_)) = *event {
            self.0.insert(index);
        }
    }
}

/// Returns the present final requests, with the saved ones in place of those that differ from them only in numbers and ids.
///
/// Those may depend on the size of the saved load, such as one read for each key that it has written.
fn merge_final_requests(saved: &[Raw], present: &[Raw]) -> Vec<Raw> {
    let saved_forms: IndexSet<String> = saved.iter().map(without_numbers).collect();
    let present_forms: IndexSet<String> = present.iter().map(without_numbers).collect();
    let present_shapes: IndexSet<Shape> = present.iter().map(Shape::of).collect();
    let mut merged =
        Vec::from_iter(saved.iter().filter(|request| present_shapes.contains(&Shape::of(request))).cloned());

    for (rank, form) in present_forms.iter().enumerate().filter(|(_, form)| !saved_forms.contains(*form)) {
        // A new write must come before the read that the load has after it.
        let is_later = |request: &Raw| present_forms.get_index_of(&without_numbers(request)) > Some(rank);
        let position = merged.iter().position(is_later).unwrap_or(merged.len());
        merged.splice(
            position..position,
            present.iter().filter(|request| without_numbers(request) == *form).cloned(),
        );
    }
    merged
}

/// Returns the type and the fields of a request, and those of its words that are not numbers or ids.
fn without_numbers(request: &Raw) -> String {
    let words = request.0.split(|character: char| !character.is_alphanumeric() && !"-_".contains(character));
    let words: IndexSet<&str> = words.filter(|word| !word.contains(char::is_numeric)).collect();
    format!("{:?} {words:?}", Shape::of(request))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each word is the type of a request and its key.
    fn parse(text: &str) -> Vec<Raw> {
        let requests = text.split(' ').map(|word| word.split_once(':').unwrap());
        requests.map(|(name, key)| Raw(format!(r#"{{"type":"{name}","key":"{key}"}}"#))).collect()
    }

    #[test]
    fn saved_final_requests_keep_their_ids_and_new_ones_take_their_place_in_the_load() {
        let merge = |saved, present| merge_final_requests(&parse(saved), &parse(present));
        assert_eq!(merge("put:k7 get:k1 get:k2", "put:k200 get:k1"), parse("put:k7 get:k1 get:k2"));
        assert_eq!(merge("get:k1", "put:k9 get:k2 get:stock"), parse("put:k9 get:k1 get:stock"));
        assert_eq!(merge("put:k7 get:all", "put:k9 list:all"), parse("put:k7 list:all"));
    }
}
