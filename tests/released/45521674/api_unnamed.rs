//! Uses every public item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0(a0: &mut rumormill::explore::Part) { fn has(_: &(impl Sized)) {} has(&(*a0.failures.iter_mut().next().unwrap())); }
fn f1(a0: &mut rumormill::explore::Part) { let _: &mut rumormill::explore::Class = &mut (*a0.failures.iter_mut().next().unwrap()).class; }
fn f2(a0: &mut rumormill::explore::Part) { let _: &mut String = &mut (*a0.failures.iter_mut().next().unwrap()).fingerprint; }
fn f3(a0: &mut rumormill::explore::Part) { let _: &mut u64 = &mut (*a0.failures.iter_mut().next().unwrap()).count; }
fn f4(a0: &mut rumormill::explore::Part) { let _: &mut Vec<rumormill::sim::deviations::Deviation> = &mut (*a0.failures.iter_mut().next().unwrap()).first; }
fn f5(a0: &mut rumormill::explore::Part) { let _: &mut u64 = &mut (*a0.failures.iter_mut().next().unwrap()).place; }
fn f6(a0: &mut rumormill::explore::Part) { let _: &mut Option<String> = &mut (*a0.failures.iter_mut().next().unwrap()).scenario; }
fn f7(a0: &rumormill::explore::Part, a1: rumormill::explore::Class) { <rumormill::explore::Part>::first(a0, a1); }
fn f8(a0: &rumormill::explore::Found, a1: rumormill::explore::Class) { <rumormill::explore::Found>::fewest(a0, a1); }
fn f9(a0: &rumormill::explore::Found, a1: rumormill::explore::Class) { <rumormill::explore::Found>::minimal_failure(a0, a1); }
