//! Uses every documented item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0() -> rumormill_hosts::Fault { rumormill_hosts::Fault::ClockSkew }
fn f1() -> rumormill_hosts::Fault { rumormill_hosts::Fault::ClockStep }
fn f2() -> rumormill_hosts::Fault { rumormill_hosts::Fault::FailingDisk }
fn f3() -> rumormill_hosts::Fault { rumormill_hosts::Fault::FullDisk }
fn f4() -> rumormill_hosts::NetworkFault { rumormill_hosts::NetworkFault::LostReset }
fn f5() -> rumormill_hosts::Promise { rumormill_hosts::Promise::AtLeastOnce }
fn f6() -> rumormill_hosts::Promise { rumormill_hosts::Promise::AtMostOnce }
fn f7() -> rumormill_hosts::Promise { rumormill_hosts::Promise::InOrder }
fn f8<'own, S: 'static, V: ToString>(a0: rumormill_hosts::Role<'own, S>, a1: &str, a2: impl Fn(usize) -> V) -> rumormill_hosts::Role<'own, S> { <rumormill_hosts::Role<'_, S>>::variable::<V>(a0, a1, a2) }
fn f9<S: 'static>(a0: rumormill_hosts::Role<'_, S>, a1: impl Fn(u16) -> u16) -> rumormill_hosts::Role<'_, S> { <rumormill_hosts::Role<'_, S>>::local_port(a0, a1) }
fn f10(a0: &rumormill_hosts::Script, a1: impl IntoIterator<Item: AsRef<str>>, a2: impl IntoIterator<Item: AsRef<str>>) { <rumormill_hosts::Script>::partition(a0, a1, a2) }
fn f11(a0: &rumormill_hosts::Script) { <rumormill_hosts::Script>::heal(a0) }
fn f12(a0: &rumormill_hosts::Script, a1: &str, a2: &str) { <rumormill_hosts::Script>::hold(a0, a1, a2) }
fn f13(a0: &rumormill_hosts::Script, a1: &str, a2: &str) { <rumormill_hosts::Script>::release(a0, a1, a2) }
fn f14(a0: &rumormill_hosts::Script, a1: &str) { <rumormill_hosts::Script>::kill(a0, a1) }
fn f15(a0: &rumormill_hosts::Script, a1: &str) { <rumormill_hosts::Script>::crash(a0, a1) }
fn f16(a0: &rumormill_hosts::Script, a1: &str) { <rumormill_hosts::Script>::restart(a0, a1) }
fn f17(a0: &rumormill_hosts::Script, a1: &str) { <rumormill_hosts::Script>::pause(a0, a1) }
fn f18(a0: &rumormill_hosts::Script, a1: &str) { <rumormill_hosts::Script>::resume(a0, a1) }
fn f19<S: 'static, T: 'static, F: std::ops::AsyncFnOnce(&mut S) -> rumormill_hosts::Result<T> + 'static>(a0: &rumormill_hosts::Script, a1: &str, a2: F) -> impl std::future::Future<Output = rumormill_hosts::Result<T>> { <rumormill_hosts::Script>::on::<S, T, F>(a0, a1, a2) }
fn f20<T: 'static>(a0: &rumormill_hosts::Script) -> std::rc::Rc<T> { <rumormill_hosts::Script>::shared::<T>(a0) }
fn f21(a0: &rumormill_hosts::Script, a1: std::time::Duration) { <rumormill_hosts::Script>::set_time_limit(a0, a1) }
fn f22(a0: rumormill_hosts::Test) -> rumormill_hosts::Test { <rumormill_hosts::Test>::capture_logs(a0) }
fn f23(a0: rumormill_hosts::Test, a1: impl std::ops::AsyncFn(rumormill_hosts::Script) -> rumormill_hosts::Result + Send + Sync + 'static) { <rumormill_hosts::Test>::assert_script(a0, a1) }
fn f24(a0: &mut rumormill_hosts::Sim, a1: &str, a2: impl IntoIterator<Item = rumormill_hosts::Promise>) -> rumormill_hosts::Channel { <rumormill_hosts::Sim>::channel(a0, a1, a2) }
fn f25<T: 'static>(a0: &mut rumormill_hosts::Sim, a1: T) -> std::rc::Rc<T> { <rumormill_hosts::Sim>::share::<T>(a0, a1) }
fn f26<'own>(a0: &'own mut rumormill_hosts::Sim, a1: rumormill_hosts::Files) -> &'own mut rumormill_hosts::Sim { <rumormill_hosts::Sim>::files(a0, a1) }
fn f27(a0: rumormill_hosts::Channel, a1: u64) { <rumormill_hosts::Channel>::record_send(a0, a1) }
fn f28(a0: rumormill_hosts::Channel, a1: u64) { <rumormill_hosts::Channel>::record_ack(a0, a1) }
fn f29(a0: rumormill_hosts::Channel, a1: u64) { <rumormill_hosts::Channel>::record_receipt(a0, a1) }
fn f30(a0: rumormill_hosts::Channel) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { a0 }
fn f31(a0: rumormill_hosts::Promise) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug { a0 }
fn f32(a0: rumormill_hosts::Script) -> impl Clone + std::fmt::Debug { a0 }
