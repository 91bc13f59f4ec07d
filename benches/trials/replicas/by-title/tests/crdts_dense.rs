//! crdts 6.2.0: "Dense GList/List identifier". Fixed in 6.3.0.

use std::ops::Range;

use by_title::{PlainTest, Splice, list_splices};
use crdts::CmRDT;
use crdts::list::{List, Op};
use rumormill::replicas::{Budget, NodeId, Order, Replicas, types};

#[test]
fn replicas() {
    Replicas::of(
        types::List,
        "crdts_dense",
        create,
        |replica, edit| splice(replica, edit.range(), edit.inserted()),
        view,
    )
    .updates(Order::Causal, |replica, update| receive(replica, update))
    .duplicates()
    .assert_pass_within(Budget::Seconds(5));
}

#[test]
fn plain_proptest() {
    let test = PlainTest {
        create,
        edit: |replica, edit: &Splice<i64>| {
            let range = edit.range(view(replica).len());
            splice(replica, range, &edit.inserted)
        },
        view,
        receive: |replica, update| receive(replica, update),
        pull: None,
        reload: None,
        intention: Some(|before, edit, after| edit.turns(before, after)),
    };
    test.assert_pass(list_splices(), Order::Causal);
}

// The library's calls.

type Replica = (u32, List<i64, u32>);

fn create(id: NodeId) -> Replica {
    (id.0, List::new())
}

fn splice((actor, list): &mut Replica, range: Range<usize>, values: &[i64]) -> Vec<Op<i64, u32>> {
    let mut ops = Vec::new();
    for _ in range.clone() {
        ops.push(list.delete_index(range.start, *actor).unwrap());
        list.apply(ops[ops.len() - 1].clone());
    }
    for (index, value) in (range.start..).zip(values) {
        ops.push(list.insert_index(index, *value, *actor));
        list.apply(ops[ops.len() - 1].clone());
    }
    ops
}

fn view((_, list): &mut Replica) -> Vec<i64> {
    list.iter().copied().collect()
}

fn receive((_, list): &mut Replica, ops: &[Op<i64, u32>]) {
    for op in ops {
        list.apply(op.clone());
    }
}
