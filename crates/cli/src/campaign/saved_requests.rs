//! Updates the requests of a saved failure after the load of its system file has changed.
//!
//! A saved failure lists its requests, but is judged by today's checks, which may need a new final request or
//! a new name of a request. With an unchanged load, it stays as it is.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::{Document, Raw};
use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::time::Time;
use rumormill_programs::deployment::REQUESTS;
use rumormill_search::Protocol;
use rumormill_search::shrink::without_faults;
use serde_json::{Map, Value};

use crate::subject::Subject;

/// Number of requests that the load prints as a sample, if a file does not say how many it was saved with.
const SAMPLE_SIZE: u64 = 200;

/// Maximum number of requests in a sample. No load may print more.
const MAX_SAMPLE_SIZE: u64 = 50_000;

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
        let mut fields: Vec<_> = object.keys().cloned().collect();
        fields.sort();
        Shape { name, fields }
    }
}

/// Gives a saved scenario the final requests and the names of requests that the load has today.
/// Returns a sentence for each change.
pub(crate) fn update(subject: Subject, saved: &mut Scenario) -> Vec<String> {
    let Some(sample) = sample_load(subject, saved) else { return Vec::new() };
    let obsolete = find_obsolete(subject, saved, &sample);
    let mut changes = Vec::new();

    // The type of an HTTP request is only a label, so another one would not change what is sent.
    let is_http = subject.system_file().is_some_and(|file| file.clients.http.is_some());
    let renamed = if is_http { Vec::new() } else { find_renamed(&obsolete, saved, &sample) };
    for (old, new) in renamed {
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

    let Some((system, present)) = saved.system.as_mut().zip(sample.system) else { return changes };
    let mut finals = system.final_requests.clone();
    finals.retain(|request| !obsolete.contains(&Shape::of(request)));

    // With other arguments than the saved run's, even an unchanged load may print other words.
    let to_form = if system.load_arguments.is_some() { without_numbers } else { without_values };
    add_new_requests(&mut finals, &present.final_requests, to_form);
    if finals != system.final_requests {
        system.final_requests = finals;
        changes.push("the load has other final requests than the file, so it sends those".to_owned());
    }
    changes
}

/// Returns a type of request that a saved failure needs, and that succeeds neither in a run that has passed
/// nor without faults.
///
/// `saved_types` have succeeded in the failing run, if that is known. `served` have succeeded now.
pub(crate) fn find_unserved_type(
    protocol: &dyn Protocol,
    saved: &Scenario,
    saved_types: Option<&[String]>,
    mut served: IndexSet<String>,
) -> Option<String> {
    if saved.workload.name != REQUESTS {
        return None;
    }

    let listed: IndexSet<String> = list_shapes(saved).into_iter().map(|shape| shape.name).collect();
    // A fix may reject the very request that has crashed a server.
    // But if a fault has hit the only request, that one is still needed.
    let has_several_requests = saved.operations.as_ref().is_some_and(|operations| operations.len() > 1);
    let needs_a_success = !saved.faults.is_empty() || (saved_types.is_none() && has_several_requests);
    let find = |served: &IndexSet<String>| {
        let mut needed = saved_types.into_iter().flatten().filter(|name| listed.contains(*name));
        let lost = needed.find(|name| !served.contains(*name));
        if lost.is_none() && needs_a_success && served.is_empty() {
            listed.first().cloned()
        } else {
            lost.cloned()
        }
    };

    find(&served)?;
    served.extend(protocol.run_without_digest(&without_faults(saved)).programs.served_types);
    find(&served)
}

/// Returns the scenario with the requests that the load prints today, or `None` if there is no such load.
fn sample_load(subject: Subject, saved: &Scenario) -> Option<Scenario> {
    if !subject.system_file()?.clients.has_load()
        || saved.workload.name != REQUESTS
        || saved.operations.is_none()
    {
        return None;
    }

    let [seed, count] = saved.system.as_ref()?.load_arguments.unwrap_or([saved.seed, SAMPLE_SIZE]);
    let mut open = Scenario { seed, operations: None, nemesis: None, ..saved.clone() };
    let one_second = with_key(&open.workload.config, "time_limit", &"1s".into());
    open.workload.config = with_key(&one_second, "rate", &count.min(MAX_SAMPLE_SIZE).into());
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

/// Returns the shapes of the saved requests that the load does not print today, and that never succeed in a
/// run without faults.
fn find_obsolete(subject: Subject, saved: &Scenario, sample: &Scenario) -> IndexSet<Shape> {
    let list_all = |scenario: &Scenario| {
        let mut shapes = list_shapes(scenario);
        shapes.extend(scenario.system.iter().flat_map(|system| &system.final_requests).map(Shape::of));
        shapes
    };

    let mut unproven =
        UnprovenShapes { shapes: &list_all(saved) - &list_all(sample), sent: IndexMap::default() };
    if !unproven.shapes.is_empty() {
        let calm = saved.without_faults();
        subject.protocol.run(&calm, None, Some(&mut unproven));
    }
    unproven.shapes
}

/// An observer that removes the shape of each request that succeeds.
struct UnprovenShapes {
    shapes: IndexSet<Shape>,
    sent: IndexMap<usize, Shape>,
}

impl Observer for UnprovenShapes {
    fn see(&mut self, _: Time, event: &TraceEvent<'_>) {
        match *event {
            TraceEvent::Invoke(index, _, _, request, _) => {
                _ = self.sent.insert(index, Shape::of(&Raw(request.body())))
            }
            TraceEvent::Response(index, _, _, Ok(_)) => {
                self.shapes.retain(|shape| self.sent.get(&index) != Some(shape))
            }
            _ => {}
        }
    }
}

/// Returns each obsolete shape of the load with its new one, if the load has exactly one new type with the
/// same fields.
fn find_renamed(obsolete: &IndexSet<Shape>, saved: &Scenario, sample: &Scenario) -> Vec<(Shape, Shape)> {
    let old_shapes = list_shapes(saved);
    let new_shapes = &list_shapes(sample) - &old_shapes;
    let mut renamed = Vec::new();
    for old in old_shapes.intersection(obsolete) {
        if let [new] = new_shapes.iter().filter(|new| new.fields == old.fields).collect::<Vec<_>>()[..] {
            renamed.push((old.clone(), new.clone()));
        }
    }
    renamed
}

/// Inserts the present requests whose form no saved one has.
/// The saved ones stay, because they may name the keys of the saved load.
fn add_new_requests(saved: &mut Vec<Raw>, present: &[Raw], to_form: fn(&Raw) -> String) {
    let saved_forms: IndexSet<String> = saved.iter().map(to_form).collect();
    let present_forms: IndexSet<String> = present.iter().map(to_form).collect();
    for (rank, form) in present_forms.iter().enumerate().filter(|(_, form)| !saved_forms.contains(*form)) {
        // A new write must come before the read that the load has after it.
        let is_later = |request: &Raw| present_forms.get_index_of(&to_form(request)) > Some(rank);
        let position = saved.iter().position(is_later).unwrap_or(saved.len());
        saved.splice(position..position, present.iter().filter(|request| to_form(request) == *form).cloned());
    }
}

fn without_values(request: &Raw) -> String {
    format!("{:?}", Shape::of(request))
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
        let merge = |saved, present| {
            let mut requests = parse(saved);
            add_new_requests(&mut requests, &parse(present), without_numbers);
            requests
        };
        assert_eq!(merge("put:k7 get:k1 get:k2", "put:k200 get:k1"), parse("put:k7 get:k1 get:k2"));
        assert_eq!(merge("get:k1", "put:k9 get:k2 get:stock"), parse("put:k9 get:k1 get:stock"));
        assert_eq!(merge("put:k7 get:all", "put:k9 list:all"), parse("put:k7 get:all list:all"));
    }
}
