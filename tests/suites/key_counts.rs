//! The number of keys in the updates of `convergence`, which a plan takes from its scenario.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use rumormill::prelude::*;
use rumormill::run::{explicit, of, read};
use rumormill::workload::convergence::{Convergence, Request, Response, Update};
use rumormill_engine::scenario::document::Document;
use rumormill_search::plan::loads::find_open_settings;
use rumormill_search::plan::mix::Strategy;
use rumormill_search::plan::omissions::Omission;
use rumormill_search::plan::{Case, Plan};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use support::choose_size;

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Edit {
    number: u32,
    word: String,
    letter: char,
    byte: u8,
    offset: i8,
}

impl Update for Edit {}

impl Edit {
    /// Returns whether it has only the values that the manual of 0.1.9 promised.
    fn is_small(&self) -> bool {
        let letters = 'a'..='h';
        self.number < 8
            && self.word.parse().is_ok_and(|letter| letters.contains(&letter))
            && letters.contains(&self.letter)
            && self.byte < 8
            && (-4..4).contains(&self.offset)
    }
}

/// An update without a key.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Increment {
    Up,
    Down,
}

impl Update for Increment {}

/// An update that draws its key itself.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct OwnDraw(u64);

impl Update for OwnDraw {
    fn draw(rng: &mut Stream) -> Self {
        OwnDraw(rng.below(100))
    }
}

/// A single replica that counts its updates.
struct Counter<U>(u32, PhantomData<U>);

impl<U: Update> Node for Counter<U> {
    type Workload = Convergence<U, u32>;
    type Config = ();
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), _: &mut Context<'_, Self>) -> Self {
        Counter(0, PhantomData)
    }

    fn on_request(&mut self, request: Request<U>, call: Call, ctx: &mut Context<'_, Self>) {
        let is_read = matches!(request, Request::Read);
        self.0 += u32::from(!is_read);
        ctx.reply(call, if is_read { Response::ReadOk { state: self.0 } } else { Response::UpdateOk });
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

/// Returns the plan of a search whose scenario has these ranges.
fn plan_search<U: Update>(load_ranges: &Json) -> Plan<'static> {
    plan_with_nemesis::<U>(load_ranges, &json!({ "kinds": ["pause"], "interval": "1s" }))
}

fn plan_with_nemesis<U: Update>(load_ranges: &Json, nemesis: &Json) -> Plan<'static> {
    let text = json!({
        "name": "keys", "nodes": 1, "protocol": { "counter": {} }, "load_ranges": load_ranges,
        "workload": { "convergence": { "rate": 100, "time_limit": "2s" } },
        "nemesis": nemesis,
    })
    .to_string();
    let given = read(of::<Counter<U>>(), "keys", &text).unwrap();
    Plan::new(of::<Counter<U>>(), &given, find_open_settings(&Document::parse("", &text).unwrap(), &given))
}

fn list_edits(case: &Case) -> Vec<Edit> {
    let mut edits = Vec::new();
    for operation in explicit(of::<Counter<Edit>>(), &case.scenario).operations.unwrap() {
        let request: Json = serde_json::from_str(&operation.request.0).unwrap();
        edits.extend(request.get("update").map(|update| Edit::deserialize(update).unwrap()));
    }
    edits
}

/// Returns the numbers of different values of each field in the updates of so many cases.
fn count_values(load_ranges: &Json, case_count: u64) -> [usize; 5] {
    let plan = plan_search::<Edit>(load_ranges);
    let edits = (0..case_count).flat_map(|seed| list_edits(&plan.draw(seed)));
    let edits: Vec<Json> = edits.map(|edit| json!(edit)).collect();
    ["number", "word", "letter", "byte", "offset"]
        .map(|field| edits.iter().map(|edit| edit[field].to_string()).collect::<BTreeSet<_>>().len())
}

#[test]
fn updates_have_the_promised_values_unless_the_scenario_asks_for_more() {
    let plan = plan_search::<Edit>(&Json::Null);
    let edits: Vec<Edit> =
        (0..choose_size(8, 40, 400)).flat_map(|seed| list_edits(&plan.draw(seed))).collect();
    assert!(edits.len() > 100, "{} updates", edits.len());
    assert_eq!(edits.iter().find(|edit| !edit.is_small()), None);
}

#[test]
fn a_scenario_can_set_the_number() {
    assert_eq!(count_values(&json!({ "key_count": [5, 5] }), choose_size(8, 40, 400)), [5; 5]);
}

#[test]
fn a_wide_range_gives_hundreds_of_keys_as_far_as_their_types_allow() {
    let [numbers, words, letters, bytes, offsets] = count_values(&json!({ "key_count": [8, 4096] }), 40);
    assert!(numbers > 256 && words > 256, "{numbers}, {words}");
    assert!(letters == 26 && bytes > 100 && offsets > 100, "{letters}, {bytes}, {offsets}");
}

#[test]
fn a_wide_range_gives_both_walks_and_whole_runs_few_keys_and_many() {
    // A limit on faults rules out walks, which otherwise get most seeds.
    for (strategy, max_faults) in [(Strategy::Walks, None), (Strategy::Nemesis, Some(3))] {
        let nemesis = json!({ "kinds": ["swarm", "pause"], "interval": "1s", "max_faults": max_faults });
        let plan = plan_with_nemesis::<Edit>(&json!({ "key_count": [8, 4096] }), &nemesis);
        let cases = (0..60).map(|seed| plan.draw(seed)).filter(|case| case.strategy == strategy);

        let runs = cases.map(|case| list_edits(&case));
        let runs: Vec<Vec<Edit>> = runs.filter(|edits| !edits.is_empty()).collect();
        let small_count = runs.iter().filter(|edits| edits.iter().all(Edit::is_small)).count();
        let large_count = runs.iter().filter(|edits| edits.iter().any(|edit| edit.number >= 64)).count();
        assert!(
            small_count.min(large_count) > runs.len() / 10,
            "{strategy:?}: {small_count} small and {large_count} large runs of {}",
            runs.len()
        );
    }
}

#[test]
fn a_search_says_that_it_omits_many_keys_if_its_remedy_changes_the_updates() {
    let omits_keys = |plan: Plan| plan.list_omissions(&[]).contains(&Omission::ManyKeys);
    assert!(omits_keys(plan_search::<Edit>(&Json::Null)));
    assert!(!omits_keys(plan_search::<Edit>(&json!({ "key_count": [8, 8] }))));
    assert!(!omits_keys(plan_search::<Increment>(&Json::Null)));
    assert!(!omits_keys(plan_search::<OwnDraw>(&Json::Null)));

    let remedy = Omission::ManyKeys.explain().strip_prefix("write ").unwrap();
    let keys: Json = serde_json::from_str(&format!("{{{remedy}}}")).unwrap();
    assert_eq!(keys, json!({ "load_ranges": { "key_count": [8, 4096] } }));
    assert!(!omits_keys(plan_search::<Edit>(&keys["load_ranges"])));
}
