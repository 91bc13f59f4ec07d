//! Two replicas of a `Map` of `Orswot`s differ after the same three operations, each from another actor.
//! So both orders keep the order of each actor, which is all that `CmRDT` demands.

use std::process::ExitCode;

use crdts::{CmRDT, Map, Orswot};

type Carts = Map<u8, Orswot<&'static str, char>, char>;

const KEY: u8 = 1;

fn main() -> ExitCode {
    let mut a = Carts::new();
    let add = a.update(KEY, a.get(&KEY).derive_add_ctx('a'), |set, ctx| set.add("milk", ctx));
    a.apply(add.clone());

    let mut b = Carts::new();
    b.apply(add.clone());
    let remove_member = b.update(KEY, b.get(&KEY).derive_add_ctx('b'), |set, _| {
        set.rm("milk", set.contains(&"milk").derive_rm_ctx())
    });

    let mut c = Carts::new();
    c.apply(remove_member.clone());
    let remove_key = c.rm(KEY, c.get(&KEY).derive_rm_ctx());
    c.apply(remove_key.clone());
    c.apply(add);

    a.apply(remove_member);
    a.apply(remove_key);

    let at_a = a.get(&KEY).val.map(|set| set.read().val);
    let at_c = c.get(&KEY).val.map(|set| set.read().val);
    println!("a has {at_a:?}, and c has {at_c:?}");
    if at_a == at_c { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
