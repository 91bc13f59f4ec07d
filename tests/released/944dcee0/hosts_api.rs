//! Uses every public item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0() -> rumormill_hosts::Fault { rumormill_hosts::Fault::Pause }
fn f1() -> rumormill_hosts::Fault { rumormill_hosts::Fault::Kill }
fn f2() -> rumormill_hosts::Fault { rumormill_hosts::Fault::Crash }
fn f3() -> rumormill_hosts::NetworkFault { rumormill_hosts::NetworkFault::Partition }
fn f4() -> rumormill_hosts::NetworkFault { rumormill_hosts::NetworkFault::LongOutage }
fn f5() -> rumormill_hosts::NetworkFault { rumormill_hosts::NetworkFault::Flaky }
fn f6() -> rumormill_hosts::NetworkFault { rumormill_hosts::NetworkFault::Slow }
fn f7() -> rumormill_hosts::NetworkFault { rumormill_hosts::NetworkFault::Reset }
fn f8() -> rumormill_hosts::NetworkFault { rumormill_hosts::NetworkFault::Split }
fn f9() -> rumormill_hosts::NetworkFault { rumormill_hosts::NetworkFault::SilentDrop }
fn f10<T, E>(a0: &mut rumormill_hosts::Result<T, E>) { let _: &mut Result<T, E> = a0; }
fn f11(a0: &str) -> std::net::SocketAddr { rumormill_hosts::address(a0) }
fn f12<'own, S: 'static>(a0: rumormill_hosts::Role<'own, S>, a1: &str, a2: impl std::ops::AsyncFn(&mut S, &rumormill_hosts::Step) -> rumormill_hosts::Result + 'static) -> rumormill_hosts::Role<'own, S> { <rumormill_hosts::Role<'_, S>>::step(a0, a1, a2) }
fn f13<'own, S: 'static>(a0: rumormill_hosts::Role<'own, S>, a1: impl std::ops::AsyncFn(&mut S) -> rumormill_hosts::Result + 'static) -> rumormill_hosts::Role<'own, S> { <rumormill_hosts::Role<'_, S>>::eventually(a0, a1) }
fn f14<S: 'static>(a0: rumormill_hosts::Role<'_, S>, a1: impl IntoIterator<Item = rumormill_hosts::Fault>) -> rumormill_hosts::Role<'_, S> { <rumormill_hosts::Role<'_, S>>::with_faults(a0, a1) }
fn f15<S: 'static>(a0: rumormill_hosts::Role<'_, S>, a1: impl IntoIterator<Item = rumormill_hosts::Fault>) -> rumormill_hosts::Role<'_, S> { <rumormill_hosts::Role<'_, S>>::without_faults(a0, a1) }
fn f16<S: 'static>(a0: rumormill_hosts::Role<'_, S>, a1: std::time::Duration) -> rumormill_hosts::Role<'_, S> { <rumormill_hosts::Role<'_, S>>::timeout(a0, a1) }
fn f17<S: 'static>(a0: rumormill_hosts::Role<'_, S>) -> rumormill_hosts::Role<'_, S> { <rumormill_hosts::Role<'_, S>>::restart(a0) }
fn f18<S: 'static>(a0: rumormill_hosts::Role<'_, S>) -> rumormill_hosts::Role<'_, S> { <rumormill_hosts::Role<'_, S>>::reconnect(a0) }
fn f19<S: 'static>(a0: rumormill_hosts::Role<'_, S>) -> rumormill_hosts::Role<'_, S> where S: Clone { <rumormill_hosts::Role<'_, S>>::concurrent(a0) }
fn f20<'own, S: 'static>(a0: rumormill_hosts::Role<'own, S>, a1: &'static [&'static str]) -> rumormill_hosts::Role<'own, S> { <rumormill_hosts::Role<'_, S>>::allow_panics(a0, a1) }
fn f21<'own, S: 'static>(a0: &'own mut rumormill_hosts::Sim, a1: &str, a2: impl std::ops::AsyncFn() -> rumormill_hosts::Result<S> + 'static) -> rumormill_hosts::Role<'own, S> { <rumormill_hosts::Sim>::host::<S>(a0, a1, a2) }
fn f22<'own, S: 'static>(a0: &'own mut rumormill_hosts::Sim, a1: &str, a2: usize, a3: impl std::ops::AsyncFn(usize) -> rumormill_hosts::Result<S> + 'static) -> rumormill_hosts::Role<'own, S> { <rumormill_hosts::Sim>::hosts::<S>(a0, a1, a2, a3) }
fn f23<'own, S: 'static>(a0: &'own mut rumormill_hosts::Sim, a1: &str, a2: usize, a3: impl std::ops::AsyncFn(usize) -> rumormill_hosts::Result<S> + 'static) -> rumormill_hosts::Role<'own, S> { <rumormill_hosts::Sim>::clients::<S>(a0, a1, a2, a3) }
fn f24<'own>(a0: &'own mut rumormill_hosts::Sim, a1: impl IntoIterator<Item = rumormill_hosts::NetworkFault>) -> &'own mut rumormill_hosts::Sim { <rumormill_hosts::Sim>::with_faults(a0, a1) }
fn f25<'own>(a0: &'own mut rumormill_hosts::Sim, a1: impl IntoIterator<Item = rumormill_hosts::NetworkFault>) -> &'own mut rumormill_hosts::Sim { <rumormill_hosts::Sim>::without_faults(a0, a1) }
fn f26<'own>(a0: &'own mut rumormill_hosts::Sim, a1: std::time::Duration) -> &'own mut rumormill_hosts::Sim { <rumormill_hosts::Sim>::warmup(a0, a1) }
fn f27(a0: rumormill_hosts::Register<'_>) -> u64 { <rumormill_hosts::Register<'_>>::begin_write(a0) }
fn f28(a0: rumormill_hosts::Register<'_>, a1: Option<u64>) { <rumormill_hosts::Register<'_>>::record_read(a0, a1) }
fn f29(a0: &rumormill_hosts::Step) -> u64 { <rumormill_hosts::Step>::id(a0) }
fn f30(a0: &rumormill_hosts::Step) -> usize { <rumormill_hosts::Step>::host_index(a0) }
fn f31(a0: &rumormill_hosts::Step, a1: u64) -> u64 { <rumormill_hosts::Step>::random_below(a0, a1) }
fn f32<'own>(a0: &'own rumormill_hosts::Step, a1: impl std::fmt::Display) -> rumormill_hosts::Register<'own> { <rumormill_hosts::Step>::register(a0, a1) }
fn f33(a0: &str, a1: impl Fn(&mut rumormill_hosts::Sim) + Send + Sync + 'static) -> rumormill_hosts::Test { <rumormill_hosts::Test>::new(a0, a1) }
fn f34(a0: rumormill_hosts::Test, a1: u64) -> rumormill_hosts::Test { <rumormill_hosts::Test>::seed(a0, a1) }
fn f35(a0: rumormill_hosts::Test, a1: &str) -> rumormill_hosts::Test { <rumormill_hosts::Test>::start_date(a0, a1) }
fn f36(a0: rumormill_hosts::Test) -> rumormill_hosts::Test { <rumormill_hosts::Test>::allow_unrepeatable_runs(a0) }
fn f37(a0: rumormill_hosts::Test, a1: rumormill_hosts::Budget) { <rumormill_hosts::Test>::assert_pass_within(a0, a1) }
fn f38(a0: rumormill_hosts::Error) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f39<E: std::fmt::Display + std::fmt::Debug>(a0: rumormill_hosts::Error) -> impl From<E> { a0 }
fn f40(a0: rumormill_hosts::Fault) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f41(a0: rumormill_hosts::NetworkFault) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f42<T, E: Into<rumormill_hosts::Error>>(a0: rumormill_hosts::Result<T, E>) -> impl rumormill_hosts::OrUnknown<T> { a0 }
fn f43(a0: rumormill_hosts::Test) -> impl Clone + Send + Sync { a0 }
