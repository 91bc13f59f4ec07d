//! A removed member of a `Map` of `Orswot`s comes back when the replica merges one of its own earlier states.
//! Such a merge must change nothing, because `merge` is idempotent and states only grow.

use std::process::ExitCode;

use crdts::{CmRDT, CvRDT, Map, Orswot};

type Carts = Map<u8, Orswot<&'static str, char>, char>;

const KEY: u8 = 1;

fn main() -> ExitCode {
    let mut a = Carts::new();
    a.apply(a.update(KEY, a.get(&KEY).derive_add_ctx('a'), |set, ctx| set.add("milk", ctx)));

    let mut b = Carts::new();
    b.merge(a.clone());

    a.apply(a.rm(KEY, a.get(&KEY).derive_rm_ctx()));
    a.apply(a.update(KEY, a.get(&KEY).derive_add_ctx('a'), |set, _| {
        set.rm("milk", set.contains(&"milk").derive_rm_ctx())
    }));

    let before = a.get(&KEY).val.map(|set| set.read().val);
    a.merge(b);
    let after = a.get(&KEY).val.map(|set| set.read().val);
    println!("a has {before:?} before the merge, and {after:?} after it");
    if before == after { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
