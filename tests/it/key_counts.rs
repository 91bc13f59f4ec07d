//! Searches vary the number of keys, unless the scenario sets it.

use std::collections::BTreeSet;

use rumormill::internal::plan::{Plan, find_open_settings};
use rumormill::prelude::*;
use rumormill::run::{explicit, of, read};
use rumormill::workload::convergence::{Convergence, Request, Response, Update};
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

/// A single replica that counts its updates.
struct Counter(u32);

impl Node for Counter {
    type Workload = Convergence<Edit, u32>;
    type Config = ();
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), _: &mut Context<'_, Self>) -> Self {
        Counter(0)
    }

    fn on_request(&mut self, request: Request<Edit>, call: Call, ctx: &mut Context<'_, Self>) {
        self.0 += u32::from(request != Request::Read);
        let is_read = request == Request::Read;
        ctx.reply(call, if is_read { Response::ReadOk { state: self.0 } } else { Response::UpdateOk });
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

/// Returns the numbers of different values of each field in the updates of so many cases.
fn count_values(load_ranges: &Json, case_count: u64) -> [usize; 5] {
    let text = json!({
        "name": "keys", "nodes": 1, "protocol": { "counter": {} }, "load_ranges": load_ranges,
        "workload": { "convergence": { "rate": 100, "time_limit": "2s" } },
        "nemesis": { "kinds": ["pause"], "interval": "1s" },
    })
    .to_string();
    let given = read(of::<Counter>(), "keys", &text).unwrap();
    let plan = Plan::new(of::<Counter>(), &given, find_open_settings(&text, &given));

    let mut updates = Vec::new();
    for seed in 0..case_count {
        let scenario = explicit(of::<Counter>(), &plan.draw(seed).scenario);
        for operation in scenario.operations.unwrap() {
            let request: Json = serde_json::from_str(&operation.request.0).unwrap();
            updates.extend(request.get("update").cloned());
        }
    }
    ["number", "word", "letter", "byte", "offset"]
        .map(|field| updates.iter().map(|update| update[field].to_string()).collect::<BTreeSet<_>>().len())
}

#[test]
#[ignore = "slow without the optimiser"]
fn some_updates_have_hundreds_of_keys_as_far_as_their_types_allow() {
    let [numbers, words, letters, bytes, offsets] = count_values(&Json::Null, 40);
    assert!(numbers > 256 && words > 256, "{numbers}, {words}");
    assert!(letters == 26 && bytes > 100 && offsets > 100, "{letters}, {bytes}, {offsets}");
}

#[test]
fn a_scenario_can_set_the_number() {
    assert_eq!(count_values(&json!({ "key_count": [8, 8] }), choose_size(8, 40, 400)), [8; 5]);
}
