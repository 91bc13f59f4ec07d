//! Tests that the fast path for reads that extend the previous one gives the same result as processing each
//! read completely.

use proptest::prelude::*;
use test_size::choose_size;

use super::*;
use crate::base::value::ValueSet;

/// What happens at a node between two of its reads.
#[derive(Clone, Copy, Debug)]
enum SetMutation {
    Learns(usize),
    Forgets,
    ShowsTwice,
    Invents,
}

fn any_mutation() -> impl Strategy<Value = SetMutation> {
    prop_oneof![
        20 => (0_usize..40).prop_map(SetMutation::Learns),
        1 => Just(SetMutation::Forgets),
        1 => Just(SetMutation::ShowsTwice),
        1 => Just(SetMutation::Invents),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: choose_size(20, 200, 200) as u32, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn incremental_and_full_scans_agree(
        steps in prop::collection::vec((0_usize..3, any_mutation(), 0_u64..6), 1..60)
    ) {
        let stamp = |index: u64| HistoryIndex { at: Time::from_nanos(index * 1_000_000), index };
        let values: Vec<Value> = (0..300).map(Value::from).collect();
        let add = |(i, value): (u64, _)| {
            let acknowledged = (i % 5 > 0).then(|| stamp(10 * i + 3));
            Add { value, node: NodeId(i as u32 % 3), invoked: stamp(10 * i), acknowledged }
        };
        let adds: Vec<Add<'_>> = (0..).zip(&values).map(add).collect();
        let mut sets: [ValueSet; 3] = Default::default();
        let mut extra: [Vec<Value>; 3] = Default::default();
        let mut responses = Vec::new();
        for (i, (node, mutation, delay)) in (0..).zip(steps) {
            match mutation {
                SetMutation::Learns(count) => {
                    let new: Vec<&Value> = values.iter().filter(|value| !sets[node].contains(value)).collect();
                    for value in new.into_iter().step_by(1 + node).take(count) { _ = sets[node].insert(value.clone()); }
                }
                SetMutation::Forgets => sets[node] = sets[node].iter().skip(1).cloned().collect(),
                SetMutation::ShowsTwice => extra[node].extend(sets[node].iter().next().cloned()),
                SetMutation::Invents => extra[node].push(Value::from(1_000 + i as i64)),
            }
            let list = if extra[node].is_empty() { sets[node].list() } else { sets[node].iter().chain(&extra[node]).cloned().collect() };
            responses.push((NodeId(node as u32), stamp(50 * i + 1), stamp(50 * i + 7 + 60 * delay), list));
        }
        let mut reads: Vec<Read<'_>> = Vec::new();
        for (node, invoked, completed, values) in &responses {
            let node = *node;
            let invoked = *invoked;
            let completed = *completed;
            reads.push(Read { node, phase: Phase::Storm, invoked, completed, values });
        }
        let results = |scan| {
            let history = SetHistory::with_scan(scan, IndexScope::Everything, &adds, &reads);
            format!("{:?} {:?} {:?}", history.set_full(), history.duplicated, history.invented)
        };
        prop_assert_eq!(results(ReadScan::Incremental), results(ReadScan::Full));
        let anomalies = |scan, scope| {
            let history = SetHistory::with_scan(scan, scope, &adds, &reads);
            format!("{:?} {:?}", history.duplicated, history.invented)
        };
        for scan in [ReadScan::Incremental, ReadScan::Full] {
            prop_assert_eq!(anomalies(scan, IndexScope::StrictRules), anomalies(scan, IndexScope::Everything));
        }
    }
}
