//! Uses every public item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0<Own: rumormill::node::Node>(a0: &<Own as rumormill::node::Node>::Config, a1: ()) { <Own as rumormill::node::Node>::review_settings(a0, loop {}) }
fn f1<Own: rumormill::node::Node>(a0: &<Own as rumormill::node::Node>::Config) { <Own as rumormill::node::Node>::kernel(a0); }
fn f2<Own: rumormill::node::Node>(a0: &<Own as rumormill::node::Node>::Config) { <Own as rumormill::node::Node>::program_disks(a0); }
fn f3<Own: rumormill::node::Node>(a0: &<Own as rumormill::node::Node>::Config) { <Own as rumormill::node::Node>::client_hosts(a0); }
fn f4<N: rumormill::node::Node>(a0: &mut rumormill::node::QueuedEffect<N>) { fn has(_: &(impl Sized)) {} has(&(*match a0 { rumormill::node::QueuedEffect::Stall { 0: it, .. } => it, _ => loop {} })); }
fn f5<Own: rumormill::run::Protocol>(a0: &Own, a1: &rumormill::scenario::Scenario, a2: Option<rumormill::rng::Reseed>, a3: Option<&mut dyn rumormill::sim::Onlooker>, a4: ()) -> rumormill::run::Summary { <Own as rumormill::run::Protocol>::run_with_log(a0, a1, a2, a3, loop {}) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::run::Protocol for Own<Any> {
        fn in_full(self: &Self, _: &rumormill::scenario::Scenario, _: &rumormill::scenario::document::Document) -> Result<rumormill::scenario::Scenario, rumormill::scenario::document::Misfit> { loop {} }
        fn drawn(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::run::Drawn { loop {} }
        fn keys_of(self: &Self, _: &rumormill::scenario::ExplicitOperation) -> Vec<rumormill::Value> { loop {} }
        fn run(self: &Self, _: &rumormill::scenario::Scenario, _: Option<rumormill::rng::Reseed>, _: Option<&mut dyn rumormill::sim::Onlooker>) -> rumormill::run::Summary { loop {} }
        fn run_without_digest(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::run::Summary { loop {} }
        fn run_for(self: &Self, _: &rumormill::scenario::Scenario, _: &[&str]) -> rumormill::run::Summary { loop {} }
        fn trials<'a>(self: &'a Self, _: &'a rumormill::scenario::Scenario) -> Box<dyn rumormill::run::Trials + 'a> { loop {} }
        fn arguments(self: &Self) -> &str { loop {} }
        fn tells_stories(self: &Self) -> bool { loop {} }
    }
};
fn f6(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized)) {} has(&a0.evidence_table); }
fn f7(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized + Clone + Default + Eq + PartialEq + std::fmt::Debug)) {} has(&a0.programs); }
fn f8(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized + Clone + Eq + PartialEq + std::fmt::Debug)) {} has(&(*a0.programs.failures.iter_mut().next().unwrap())); }
fn f9(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::NodeId = &mut (*a0.programs.failures.iter_mut().next().unwrap()).node; }
fn f10(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::time::Time = &mut (*a0.programs.failures.iter_mut().next().unwrap()).at; }
fn f11(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized + Clone + Copy + Eq + PartialEq + std::fmt::Debug)) {} has(&(*a0.programs.failures.iter_mut().next().unwrap()).end); }
fn f12(a0: &mut rumormill::run::Summary) { let _: &mut Vec<String> = &mut (*a0.programs.failures.iter_mut().next().unwrap()).stderr; }
fn f13(a0: &mut rumormill::run::Summary) { let _: &mut Option<String> = &mut (*a0.programs.failures.iter_mut().next().unwrap()).last_input; }
fn f14(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized + Clone + Eq + PartialEq + std::fmt::Debug)) {} has(&(*a0.programs.errors.iter_mut().next().unwrap())); }
fn f15(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::NodeId = &mut (*a0.programs.errors.iter_mut().next().unwrap()).node; }
fn f16(a0: &mut rumormill::run::Summary) { let _: &mut Option<rumormill::time::Time> = &mut (*a0.programs.errors.iter_mut().next().unwrap()).at; }
fn f17(a0: &mut rumormill::run::Summary) { let _: &mut Vec<String> = &mut (*a0.programs.errors.iter_mut().next().unwrap()).stderr; }
fn f18(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized + Clone + Eq + PartialEq + std::fmt::Debug)) {} has(&(*a0.programs.quotes.iter_mut().next().unwrap())); }
fn f19(a0: &mut rumormill::run::Summary) { let _: &mut String = &mut (*a0.programs.quotes.iter_mut().next().unwrap()).heading; }
fn f20(a0: &mut rumormill::run::Summary) { let _: &mut Vec<String> = &mut (*a0.programs.quotes.iter_mut().next().unwrap()).lines; }
fn f21(a0: &mut rumormill::run::Summary) { let _: &mut bool = &mut a0.programs.has_client_programs; }
fn f22(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized + Clone + Copy + Eq + Ord + PartialEq + std::fmt::Debug)) {} has(&(*a0.warning_topics.iter_mut().next().unwrap())); }
fn f23(a0: &mut rumormill::sim::network::NetworkConfig) { fn has(_: &(impl Sized)) {} has(&(*a0.edges.iter_mut().next().unwrap())); }
fn f24(a0: &mut rumormill::watch::recording::Recording) { fn has(_: &(impl Sized)) {} has(&a0.timeline); }
fn f25<Own: rumormill::workload::FaultLog>(a0: &Own) { <Own as rumormill::workload::FaultLog>::citations(a0); }
fn f26(a0: &mut rumormill::run::Summary, a1: ()) { <rumormill::run::Summary>::set_programs(a0, loop {}) }
