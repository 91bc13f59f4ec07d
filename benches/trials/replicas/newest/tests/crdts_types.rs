//! A `Map` of `MVReg`s, whose operations arrive in causal order.

use crdts::{CmRDT, MVReg, Map};
use rumormill::replicas::types::{MapEdit, MultiValueMap};
use rumormill::replicas::{Budget, Order, Replicas};

type Replica = (u32, Map<String, MVReg<i64, u32>, u32>);

#[test]
fn registers() {
    let edit = |(actor, map): &mut Replica, edit: &MapEdit| {
        let op = match edit.clone() {
            MapEdit::Put(key, value) => {
                map.update(key, map.read_ctx().derive_add_ctx(*actor), |register, context| {
                    register.write(value, context)
                })
            }
            MapEdit::Remove(key) => map.rm(&key, map.get(&key).derive_rm_ctx()),
        };
        map.apply(op.clone());
        op
    };
    let view = |(_, map): &mut Replica| {
        map.iter().map(|entry| (entry.val.0.clone(), entry.val.1.read().val.into_iter().collect())).collect()
    };
    Replicas::of(MultiValueMap, "crdts-registers", |id| (id.0, Map::new()), edit, view)
        .updates(Order::Causal, |(_, map), op| map.apply(op.clone()))
        .assert_pass_within(Budget::Seconds(5));
}
