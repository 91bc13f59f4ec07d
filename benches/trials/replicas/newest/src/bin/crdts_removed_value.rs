//! Two replicas of a `Map` of `MVReg`s apply the same four operations in causal orders. One of them keeps a
//! value that was removed.

use std::process::ExitCode;

use crdts::map::Op;
use crdts::{CmRDT, MVReg, Map};

type Register = MVReg<u8, u8>;
type Registers = Map<char, Register, u8>;

fn put(map: &mut Registers, actor: u8, key: char, value: u8) -> Op<char, Register, u8> {
    let op = map.update(key, map.read_ctx().derive_add_ctx(actor), |register, context| {
        register.write(value, context)
    });
    map.apply(op.clone());
    op
}

fn main() -> ExitCode {
    let [mut a, mut b] = [Registers::new(), Registers::new()];
    a.apply(put(&mut b, 2, 'x', 0));
    let first = put(&mut a, 1, 'y', 1);
    let removal = a.rm('y', a.get(&'y').derive_rm_ctx());
    a.apply(removal.clone());
    a.apply(put(&mut b, 2, 'y', 2));
    b.apply(first);
    b.apply(removal);

    let [at_a, at_b] = [a, b].map(|map| map.get(&'y').val.map(|register| register.read().val));
    println!("a has {at_a:?}, and b has {at_b:?}");
    if at_a == at_b { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
