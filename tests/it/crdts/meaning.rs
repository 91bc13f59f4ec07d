//! Ready-made types, rules, further views, and the steps that are neither edits nor deliveries.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use expect_test::expect;
use rumormill::replicas::types::{Counter, CounterEdit, Text, TextEdit};
use rumormill::replicas::{Budget, NodeId, Order, Replicas, Resume, SeenEdit, Update};
use serde::{Deserialize, Serialize};
use support::{assert_says, choose_size};

use super::models::{Code, MODELS};
use super::{Child, FAILED, first_report};

fn run_model(name: &str, code: Code, budget: Budget) {
    let model = MODELS.iter().find(|model| model.name == name).unwrap();
    (model.test)(code, budget);
}

#[test]
#[ignore = "slow without the optimiser"]
fn each_model_fails_for_its_reason_until_it_is_repaired() {
    let child =
        Child::new("meaning::each_model_fails_for_its_reason_until_it_is_repaired", |variant| match variant
            .strip_prefix("repaired ")
        {
            Some(name) => run_model(name, Code::Repaired, Budget::Cases(1)),
            None => run_model(variant, Code::Broken, Budget::Cases(choose_size(29, 200, 200) as u32)),
        });
    for seed in 1..=choose_size(1, 3, 10) {
        for model in MODELS {
            _ = std::fs::remove_dir_all(child.workspace.path("replica-failures"));
            assert_says(&child.run_seed(model.name, seed), FAILED, &[model.verdict]);
            assert_says(&child.rerun(&format!("repaired {}", model.name)), 0, &["saved failure"]);
        }
    }
}

#[test]
fn repaired_models_pass() {
    let child = Child::new("meaning::repaired_models_pass", |_| {
        for model in MODELS {
            (model.test)(Code::Repaired, Budget::Cases(choose_size(2, 8, 16) as u32));
        }
    });
    for seed in 0..choose_size(1, 10, 100) {
        let output = child.run_seed("", seed);
        assert_says(&output, 0, &["`repair` passed"]);
        assert!(!output.stderr.contains("only agreement"), "{output:?}");
    }
}

#[test]
fn a_report_names_the_edit_and_the_reason() {
    let child = Child::new("meaning::a_report_names_the_edit_and_the_reason", |name| {
        run_model(name, Code::Broken, Budget::Cases(9));
    });
    let reports =
        ["record", "emoji", "patches", "history"].map(|name| first_report(&child.run(name)).to_owned());
    expect![[r#"
        FAIL  `record`: e1 is lost: it puts the key "a", and no later or concurrent edit removes it.
              r2  {"b": 2}

          r1  r2  step                   view after it
          ●   │   makes e1: Put("a", 1)  {"a": 1}
          │   ●   makes e2: Put("b", 2)  {"b": 2}
          ├───●   pulls from r1          {"b": 2}  ✗

        FAIL  `emoji`: the view has '�', which no edit that it has seen inserts.
              r1  "�"

          r1  step                        view after it
          ●   makes e1: insert "😀" at 0  "😀"
          ●   makes e2: delete "😀" at 0  "�"  ✗

        FAIL  `patches`: the mirror of a replica differs from its view.
              r1 view    "b"
              r1 mirror  ""

          r1  r2  step                       view after it
          │   ●   makes e1: insert "a" at 0  "a"
          ●───┤   pulls from r2              "a"
          ●   │   makes e2: delete "a" at 0  ""
          │   ●   makes e3: insert "b" at 1  "ab"
          │   ●   makes e4: delete "a" at 0  "b"
          ●───┤   pulls from r2              "b"  ✗

        FAIL  `history`: the view of the old version v1 differs from the view that the replica had then.
              r2 then  "a"
              r2 now   "ab"

          r1  r2  step                       view after it
          │   ●   makes e1: insert "a" at 0  "a"  ✗
          │   ●   notes its version v1
          ●   │   makes e2: insert "b" at 0  "b"
          ├───●   pulls from r1              "ab"
          │   ●   shows its version v1       "ab"  ✗

    "#]]
    .assert_eq(&reports.concat());
}

#[test]
fn the_ranges_of_a_text_edit_agree_in_all_units() {
    let child = Child::new("meaning::the_ranges_of_a_text_edit_agree_in_all_units", |_| {
        let edit = |text: &mut String, edit: &TextEdit| {
            let mut chars: Vec<char> = text.chars().collect();
            chars.splice(edit.chars(), edit.inserted().chars());
            let mut units: Vec<u16> = text.encode_utf16().collect();
            units.splice(edit.utf16(), edit.inserted().encode_utf16());
            text.replace_range(edit.bytes(), edit.inserted());

            assert_eq!(chars.into_iter().collect::<String>(), *text);
            assert_eq!(String::from_utf16(&units).unwrap(), *text);
            assert_eq!(edit.result(), *text);
        };
        let test = Replicas::of(Text, "map", |_| String::new(), edit, |text| text.clone());
        test.pull(|_, _| {}).keep_going().assert_pass_within(Budget::Cases(5));
    });
    let output = child.run("");
    assert_says(&output, FAILED, &["e1 is lost: it inserts 'a'"]);
    assert!(!output.stderr.contains("there is a panic"), "{output:?}");
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct Token(u64);
impl Update for Token {}

/// For each edit that has taken effect at a replica, those that had taken effect at its author.
type Pasts = BTreeMap<u64, BTreeSet<u64>>;

#[test]
fn a_rule_gets_the_true_causal_order_or_has_no_effect() {
    let child = Child::new("meaning::a_rule_gets_the_true_causal_order_or_has_no_effect", |variant| {
        let edit = |pasts: &mut Pasts, token: &Token| {
            let past: BTreeSet<u64> = pasts.keys().copied().collect();
            pasts.insert(token.0, past.clone());
            Pasts::from([(token.0, past)])
        };
        let denies_concurrency = variant == "wrong rule";
        let rule = move |edits: &[SeenEdit<'_, Token>], pasts: &Pasts| {
            assert_eq!(edits.len(), pasts.len());
            let [.., earlier, later] = edits else { return Ok(()) };
            assert!(!earlier.has_seen(later));
            assert_eq!(later.has_seen(earlier), pasts[&later.edit.0].contains(&earlier.edit.0));
            if denies_concurrency && !later.has_seen(earlier) {
                return Err(format!("{later} of {} is concurrent with {earlier}", later.replica().0));
            }
            Ok(())
        };
        Replicas::new("map", |_| Pasts::new(), edit, |pasts| pasts.clone())
            .adjust(|token, _, rng| token.0 = rng.next_word())
            .updates(Order::Any, |pasts, update| pasts.extend(update.clone()))
            .duplicates()
            .pull_in_rounds(|(): (), to, from| {
                let (token, past) = from.iter().find(|(token, _)| !to.contains_key(token))?;
                to.insert(*token, past.clone());
                Some(())
            })
            .restart(Resume::AtOnce, |pasts, _| pasts.clear())
            .rule(rule)
            .assert_pass_within(Budget::Cases(choose_size(4, 60, 200) as u32));
    });
    assert_says(&child.run(""), 0, &["passed"]);
    assert_says(&child.run("wrong rule"), FAILED, &["FAIL  `map`: e2 of ", " is concurrent with e1."]);
}

#[derive(Default)]
struct Sum {
    id: u32,
    value: i64,
    members: Vec<NodeId>,
    now: Duration,
    /// The number of acknowledgements that it has yet to send.
    debt: usize,
}

#[test]
#[ignore = "slow without the optimiser"]
fn replicas_get_their_members_a_steady_clock_and_each_own_update_once() {
    let test = "meaning::replicas_get_their_members_a_steady_clock_and_each_own_update_once";
    let child = Child::new(test, |variant| {
        let is_endless = variant == "echo";
        let edit = |sum: &mut Sum, edit: &CounterEdit| {
            sum.value += edit.delta();
            (sum.id, edit.delta())
        };
        let receive = move |sum: &mut Sum, &(sender, delta): &(u32, i64)| {
            assert!(sum.members.contains(&NodeId(sender)) && sum.members.contains(&NodeId(sum.id)));
            sum.value += delta;
            sum.debt += usize::from(delta != 0 || is_endless);
        };
        let test =
            Replicas::of(Counter, "map", |id| Sum { id: id.0, ..Sum::default() }, edit, |sum| sum.value)
                .updates(Order::Causal, receive)
                .outbox(|sum| vec![(sum.id, 0); std::mem::take(&mut sum.debt)])
                .members(|sum, ids| sum.members = ids.to_vec())
                .clock(Duration::from_secs(1), |sum, now| {
                    assert!(std::mem::replace(&mut sum.now, now) <= now)
                })
                .restart(Resume::AtOnce, |sum, _| *sum = Sum { id: sum.id, ..Sum::default() });
        let test = if variant == "with a sync" { test.pull(|_, _| {}) } else { test };
        test.assert_pass_within(Budget::Cases(3));
    });
    assert_says(&child.run(""), 0, &["passed"]);
    assert_says(&child.run("with a sync"), FAILED, &["Add `.duplicates`"]);
    assert_says(
        &child.run("echo"),
        FAILED,
        &["still answer each other after", "the `outbox` must return nothing"],
    );
}
