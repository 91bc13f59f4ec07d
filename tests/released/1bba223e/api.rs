//! Uses every public item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0<N: rumormill::node::Node>(a0: Box<rumormill::sim::FileOperation>) -> rumormill::node::QueuedEffect<N> { rumormill::node::QueuedEffect::File(a0) }
fn f1<Own: rumormill::process::Judge>(a0: &Own, a1: &rumormill::scenario::Scenario, a2: rumormill::process::Observed, a3: ()) -> rumormill::run::Summary { <Own as rumormill::process::Judge>::judge_with_grace(a0, a1, a2, loop {}) }
fn f2<Own: rumormill::process::Judge>(a0: &Own, a1: &rumormill::scenario::Scenario, a2: (), a3: ()) { <Own as rumormill::process::Judge>::check_recovery(a0, a1, loop {}, loop {}); }
fn f3<Own: rumormill::process::Judge>(a0: &Own, a1: &[rumormill::workload::Entry<rumormill::process::Body, rumormill::process::Body>], a2: &[usize], a3: Vec<rumormill::NodeId>, a4: rumormill::time::Time) -> rumormill::workload::Evidence { <Own as rumormill::process::Judge>::cite(a0, a1, a2, a3, a4) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::process::Judge for Own<Any> {
        fn setup(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::sim::Setup<rumormill::process::Foreign> { loop {} }
        fn value_sizes(self: &Self, _: &rumormill::scenario::Scenario) -> Vec<rumormill::ByteSize> { loop {} }
        fn tells_topology(self: &Self) -> bool { loop {} }
        fn waits_on(self: &Self, _: rumormill::workload::Effects) -> bool { loop {} }
        fn announced(self: &Self) -> &'static [&'static str] { loop {} }
        fn effect(self: &Self, _: &rumormill::process::Body) -> rumormill::workload::Effects { loop {} }
        fn response(self: &Self, _: &str, _: &str) -> Result<String, rumormill::wire::DecodeError> { loop {} }
        fn judged(self: &Self, _: &rumormill::scenario::Scenario, _: rumormill::process::Observed, _: Vec<rumormill::workload::Problem>, _: rumormill::time::Span) -> rumormill::run::Summary { loop {} }
        fn cite(self: &Self, _: &[rumormill::workload::Entry<rumormill::process::Body, rumormill::process::Body>], _: &[usize], _: Vec<rumormill::NodeId>, _: rumormill::time::Time) -> rumormill::workload::Evidence { loop {} }
    }
};
fn f4<Own: rumormill::run::Protocol>(a0: &Own, a1: &rumormill::scenario::Scenario) -> Option<rumormill::scenario::Scenario> { <Own as rumormill::run::Protocol>::resolve(a0, a1) }
fn f5<Own: rumormill::run::Protocol>(a0: &Own, a1: &rumormill::scenario::Scenario) { <Own as rumormill::run::Protocol>::announce_comparison(a0, a1) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::run::Protocol for Own<Any> {
        fn in_full(self: &Self, _: &rumormill::scenario::Scenario, _: &rumormill::scenario::document::Document) -> Result<rumormill::scenario::Scenario, rumormill::scenario::document::Misfit> { loop {} }
        fn drawn(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::run::Drawn { loop {} }
        fn resolve(self: &Self, _: &rumormill::scenario::Scenario) -> Option<rumormill::scenario::Scenario> { loop {} }
        fn keys_of(self: &Self, _: &rumormill::scenario::ExplicitOperation) -> Vec<rumormill::Value> { loop {} }
        fn run(self: &Self, _: &rumormill::scenario::Scenario, _: Option<rumormill::rng::Reseed>, _: Option<&mut dyn rumormill::sim::Onlooker>) -> rumormill::run::Summary { loop {} }
        fn run_without_digest(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::run::Summary { loop {} }
        fn run_for(self: &Self, _: &rumormill::scenario::Scenario, _: &[&str]) -> rumormill::run::Summary { loop {} }
        fn trials<'a>(self: &'a Self, _: &'a rumormill::scenario::Scenario) -> Box<dyn rumormill::run::Trials + 'a> { loop {} }
        fn arguments(self: &Self) -> &str { loop {} }
        fn announce_comparison(self: &Self, _: &rumormill::scenario::Scenario) { loop {} }
        fn tells_stories(self: &Self) -> bool { loop {} }
    }
};
fn f6(a0: &mut rumormill::run::Summary) { let _: &mut Vec<&'static str> = &mut a0.programs.passed_checks; }
fn f7(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized + Clone + Eq + PartialEq + std::fmt::Debug)) {} has(&(*a0.programs.hang.iter_mut().next().unwrap())); }
fn f8(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::NodeId = &mut (*a0.programs.hang.iter_mut().next().unwrap()).node; }
fn f9(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::time::Time = &mut (*a0.programs.hang.iter_mut().next().unwrap()).observed_at; }
fn f10(a0: &mut rumormill::run::Summary) { let _: &mut Option<(String, rumormill::time::Time)> = &mut (*a0.programs.hang.iter_mut().next().unwrap()).first_request; }
fn f11(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized + Clone + Eq + PartialEq + std::fmt::Debug)) {} has(&(*(*a0.programs.hang.iter_mut().next().unwrap()).waits.iter_mut().next().unwrap())); }
fn f12(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::NodeId = &mut (*(*a0.programs.hang.iter_mut().next().unwrap()).waits.iter_mut().next().unwrap()).node; }
fn f13(a0: &mut rumormill::run::Summary) { let _: &mut String = &mut (*(*a0.programs.hang.iter_mut().next().unwrap()).waits.iter_mut().next().unwrap()).waiter; }
fn f14(a0: &mut rumormill::run::Summary) { let _: &mut String = &mut (*(*a0.programs.hang.iter_mut().next().unwrap()).waits.iter_mut().next().unwrap()).awaited; }
fn f15(a0: &mut rumormill::run::Summary) { let _: &mut Option<rumormill::time::Time> = &mut (*(*a0.programs.hang.iter_mut().next().unwrap()).waits.iter_mut().next().unwrap()).since; }
fn f16(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized + Clone + Copy + Eq + PartialEq + std::fmt::Debug)) {} has(&(*(*a0.programs.hang.iter_mut().next().unwrap()).stack_dump.iter_mut().next().unwrap())); }
fn f17(a0: &mut rumormill::run::Summary) { let _: &mut &'static str = &mut (*(*a0.programs.hang.iter_mut().next().unwrap()).stack_dump.iter_mut().next().unwrap()).signal; }
fn f18(a0: &mut rumormill::run::Summary) { let _: &mut i32 = &mut (*(*a0.programs.hang.iter_mut().next().unwrap()).stack_dump.iter_mut().next().unwrap()).pid; }
fn f19(a0: &mut rumormill::run::Summary) { let _: &mut Option<&'static str> = &mut (*(*a0.programs.hang.iter_mut().next().unwrap()).stack_dump.iter_mut().next().unwrap()).variable; }
fn f20(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized + Clone + Eq + PartialEq + std::fmt::Debug)) {} has(&(*a0.programs.forwarding.iter_mut().next().unwrap())); }
fn f21(a0: &mut rumormill::run::Summary) { let _: &mut usize = &mut (*a0.programs.forwarding.iter_mut().next().unwrap()).fanout; }
fn f22(a0: &mut rumormill::run::Summary) { let _: &mut Option<Vec<Vec<rumormill::NodeId>>> = &mut (*a0.programs.forwarding.iter_mut().next().unwrap()).neighbours; }
fn f23(a0: &mut rumormill::run::Summary) { let _: &mut usize = &mut (*a0.programs.forwarding.iter_mut().next().unwrap()).sent; }
fn f24(a0: &mut rumormill::run::Summary) { let _: &mut usize = &mut (*a0.programs.forwarding.iter_mut().next().unwrap()).sent_back; }
fn f25(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized + Clone + Copy + Eq + PartialEq + std::fmt::Debug + std::hash::Hash)) {} has(&(*a0.warning_kinds.values_mut().next().unwrap())); }
fn f26(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized + Clone + Copy + Eq + Ord + PartialEq + std::fmt::Debug + std::hash::Hash)) {} has(&(*a0.warning_kinds.values_mut().next().unwrap()).topic); }
fn f27(a0: &mut rumormill::run::Summary) { let _: &mut fn(&rumormill::workload::RunFigures<'_>) -> rumormill::workload::Synopsis = &mut a0.synopsis_of; }
fn f28(a0: &mut rumormill::run::Summary) { let _: &mut Vec<usize> = &mut a0.untouched; }
fn f29(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized)) {} has(&(*a0.aimed_hits.iter_mut().next().unwrap())); }
fn f30(a0: &mut rumormill::scenario::LoadRanges) { let _: &mut Option<[u32; 2]> = &mut a0.batch; }
fn f31(a0: &mut rumormill::scenario::Scenario) { fn has(_: &(impl Sized + Clone + Default + PartialEq + std::fmt::Debug)) {} has(&(*a0.system.iter_mut().next().unwrap())); }
fn f32(a0: &mut rumormill::scenario::Scenario) { let _: &mut std::collections::BTreeMap<String, rumormill::id::NodeSet> = &mut (*a0.system.iter_mut().next().unwrap()).roles; }
fn f33(a0: &mut rumormill::scenario::Scenario) { let _: &mut rumormill::id::NodeSet = &mut (*a0.system.iter_mut().next().unwrap()).optional; }
fn f34(a0: &mut rumormill::scenario::Scenario) { let _: &mut bool = &mut (*a0.system.iter_mut().next().unwrap()).draws_counts; }
fn f35(a0: &mut rumormill::scenario::Scenario) { let _: &mut Vec<String> = &mut (*a0.system.iter_mut().next().unwrap()).checks; }
fn f36(a0: &mut rumormill::scenario::Scenario) { let _: &mut std::collections::BTreeMap<String, Vec<serde_json::value::Value>> = &mut (*a0.system.iter_mut().next().unwrap()).vary; }
fn f37(a0: &mut rumormill::scenario::Scenario) { let _: &mut std::collections::BTreeMap<String, serde_json::value::Value> = &mut (*a0.system.iter_mut().next().unwrap()).settings; }
fn f38(a0: &mut rumormill::scenario::Scenario) { let _: &mut Vec<rumormill::scenario::document::Raw> = &mut (*a0.system.iter_mut().next().unwrap()).final_requests; }
fn f39() -> rumormill::sim::FileCall { rumormill::sim::FileCall::Create }
fn f40() -> rumormill::sim::FileCall { rumormill::sim::FileCall::Write }
fn f41() -> rumormill::sim::FileCall { rumormill::sim::FileCall::Truncate }
fn f42() -> rumormill::sim::FileCall { rumormill::sim::FileCall::Extend }
fn f43() -> rumormill::sim::FileCall { rumormill::sim::FileCall::Rename }
fn f44() -> rumormill::sim::FileCall { rumormill::sim::FileCall::Remove }
fn f45() -> rumormill::sim::FileCall { rumormill::sim::FileCall::Sync }
fn f46() -> rumormill::sim::FileCall { rumormill::sim::FileCall::SyncFolder }
fn f47() -> rumormill::sim::FileCall { rumormill::sim::FileCall::SyncAll }
fn f48() -> rumormill::sim::FileCall { rumormill::sim::FileCall::SyncRange }
fn f49(a0: &mut rumormill::sim::FileOperation) { let _: &mut rumormill::sim::FileCall = &mut a0.call; }
fn f50(a0: &mut rumormill::sim::FileOperation) { let _: &mut String = &mut a0.path; }
fn f51(a0: &mut rumormill::sim::FileOperation) { let _: &mut Option<String> = &mut a0.new_path; }
fn f52(a0: &mut rumormill::sim::FileOperation) { let _: &mut Option<u64> = &mut a0.bytes; }
fn f53(a0: &mut rumormill::sim::FileOperation) { let _: &mut Option<String> = &mut a0.error; }
fn f54<Own: rumormill::sim::Onlooker>(a0: &mut Own) -> bool { <Own as rumormill::sim::Onlooker>::reset(a0) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::sim::Onlooker for Own<Any> {
        fn see(self: &mut Self, _: rumormill::time::Time, _: &rumormill::sim::Record<'_>) { loop {} }
        fn wants_logs(self: &Self) -> bool { loop {} }
        fn wants_sends(self: &Self) -> bool { loop {} }
        fn see_send(self: &mut Self, _: rumormill::time::Time, _: rumormill::NodeId, _: &dyn std::fmt::Display, _: &str) { loop {} }
        fn reset(self: &mut Self) -> bool { loop {} }
    }
};
fn f55<'a>(a0: rumormill::NodeId, a1: &'a rumormill::sim::FileOperation) -> rumormill::sim::Record<'a> { rumormill::sim::Record::File(a0, a1) }
fn f56<'a>(a0: &mut rumormill::sim::Record<'a>) { if let rumormill::sim::Record::Wait { node, waiter, awaited, since, .. } = a0 { let _: &mut rumormill::NodeId = node; let _: &mut &'a str = waiter; let _: &mut &'a str = awaited; let _: &mut Option<rumormill::time::Time> = since; } }
fn f57(a0: &mut rumormill::sim::fault::AimedFault) { let _: &mut u32 = &mut a0.nth; }
fn f58(a0: &mut rumormill::sim::fault::FaultKind) { fn has(_: &(impl Sized + Clone + PartialEq + std::fmt::Debug)) {} has(&(*match a0 { rumormill::sim::fault::FaultKind::CutClients { 0: it, .. } => it, _ => loop {} })); }
fn f59(a0: &mut rumormill::sim::fault::FaultKind) { let _: &mut rumormill::id::NodeSet = &mut (*match a0 { rumormill::sim::fault::FaultKind::CutClients { 0: it, .. } => it, _ => loop {} }).nodes; }
fn f60(a0: &mut rumormill::sim::fault::FaultKind) { fn has(_: &(impl Sized + Clone + Copy + Default + Eq + PartialEq + std::fmt::Debug)) {} has(&(*match a0 { rumormill::sim::fault::FaultKind::CutClients { 0: it, .. } => it, _ => loop {} }).direction); }
fn f61(a0: &mut rumormill::sim::fault::FaultKind) { fn has(_: &(impl Sized + Clone + PartialEq + std::fmt::Debug)) {} has(&(*match a0 { rumormill::sim::fault::FaultKind::Action { 0: it, .. } => it, _ => loop {} })); }
fn f62(a0: &mut rumormill::sim::fault::FaultKind) { let _: &mut String = &mut (*match a0 { rumormill::sim::fault::FaultKind::Action { 0: it, .. } => it, _ => loop {} }).name; }
fn f63(a0: &mut rumormill::sim::fault::FaultKind) { let _: &mut rumormill::id::NodeSet = &mut (*match a0 { rumormill::sim::fault::FaultKind::Action { 0: it, .. } => it, _ => loop {} }).nodes; }
fn f64() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Action }
fn f65() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Reactive }
fn f66(a0: &mut rumormill::watch::recording::Recording) { let _: &mut Vec<rumormill::watch::recording::RecordedLine> = &mut a0.activity; }
fn f67<Own: rumormill::workload::FaultLog>(a0: &Own, a1: rumormill::time::Time) -> bool { <Own as rumormill::workload::FaultLog>::forgives_loss(a0, a1) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> std::fmt::Debug for Own<Any> {
        fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { loop {} }
    }
    impl<Any: 'static> rumormill::workload::FaultLog for Own<Any> {
        fn periods(self: &Self) -> Vec<rumormill::workload::FaultPeriod> { loop {} }
        fn gone(self: &Self) -> Vec<(rumormill::NodeId, rumormill::time::Time)> { loop {} }
        fn forgives_loss(self: &Self, _: rumormill::time::Time) -> bool { loop {} }
    }
};
fn f68<'a>(a0: &mut rumormill::workload::RunFigures<'a>) { let _: &mut u64 = &mut a0.succeeded; }
fn f69<'a>(a0: &mut rumormill::workload::RunFigures<'a>) { let _: &mut &'a [(&'static str, String)] = &mut a0.rows; }
fn f70(a0: &mut rumormill::workload::Synopsis) { let _: &mut String = &mut a0.sentence; }
fn f71(a0: &mut rumormill::workload::Synopsis) { let _: &mut Vec<(&'static str, String)> = &mut a0.rows; }
fn f72(a0: &mut rumormill::workload::Synopsis) { let _: &mut Option<(&'static str, &'static str)> = &mut a0.durations; }
fn f73(a0: &mut rumormill::workload::Synopsis) { let _: &mut Option<(&'static str, &'static str)> = &mut a0.maelstrom_goal; }
fn f74(a0: &mut rumormill::workload::Synopsis) { let _: &mut Option<(f64, &'static str)> = &mut a0.message_rate; }
fn f75(a0: &mut rumormill::workload::Synopsis) { let _: &mut u64 = &mut a0.forgiven; }
fn f76(a0: &mut rumormill::workload::Synopsis) { let _: &mut Option<String> = &mut a0.losses; }
fn f77(a0: &mut rumormill::workload::Synopsis) { let _: &mut bool = &mut a0.blames_lost_messages; }
fn f78(a0: &mut rumormill::workload::Synopsis) { let _: &mut bool = &mut a0.has_steps; }
fn f79<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::workload::Workload>::Config, a1: &[rumormill::workload::EntryOf<Own>]) { <Own as rumormill::workload::Workload>::recovery_plan(a0, a1); }
fn f80<Own: rumormill::workload::Workload>(a0: &rumormill::workload::RunFigures<'_>) -> rumormill::workload::Synopsis { <Own as rumormill::workload::Workload>::synopsis(a0) }
const _: () = {
    struct Own<Config, Witness, Figures, Request, Response, Event>(std::marker::PhantomData<fn(Config, Witness, Figures, Request, Response, Event)>);
    impl<Config: AsRef<rumormill::workload::load::Load> + Clone + std::fmt::Debug + Default + serde::ser::Serialize + serde::de::DeserializeOwned + schemars::JsonSchema + 'static, Witness: rumormill::workload::Witness<Event> + 'static, Figures: serde::ser::Serialize + std::fmt::Debug + 'static, Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + 'static, Event: rumormill::node::Data + 'static> rumormill::node::Interface for Own<Config, Witness, Figures, Request, Response, Event> {
        type Request = Request;
        type Response = Response;
        type Event = Event;
    }
    impl<Config: AsRef<rumormill::workload::load::Load> + Clone + std::fmt::Debug + Default + serde::ser::Serialize + serde::de::DeserializeOwned + schemars::JsonSchema + 'static, Witness: rumormill::workload::Witness<Event> + 'static, Figures: serde::ser::Serialize + std::fmt::Debug + 'static, Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + 'static, Event: rumormill::node::Data + 'static> rumormill::workload::Workload for Own<Config, Witness, Figures, Request, Response, Event> {
        const NAME: &'static str = panic!();
        const ABOUT: &'static str = panic!();
        const METRICS: &'static [rumormill::figure::Figure] = panic!();
        const SURVIVES: &'static [rumormill::workload::Trouble] = panic!();
        const GREETINGS: u64 = panic!();
        const IS_IN_MAELSTROM: bool = panic!();
        const ERRORS_ARE_UNKNOWN: bool = panic!();
        const ANNOUNCED: &'static [&'static str] = panic!();
        type Config = Config;
        type Witness = Witness;
        type Figures = Figures;
        fn time_limit(_: &<Self as rumormill::workload::Workload>::Config) -> rumormill::time::Span { loop {} }
        fn expected(_: &<Self as rumormill::workload::Workload>::Config) -> f64 { loop {} }
        fn problem(_: &<Self as rumormill::workload::Workload>::Config) -> Option<(&'static str, String)> { loop {} }
        fn problem_in(_: &<Self as rumormill::workload::Workload>::Config, _: &rumormill::id::Members) -> Option<(&'static str, String)> { loop {} }
        fn draw(_: &<Self as rumormill::workload::Workload>::Config, _: &rumormill::id::Members, _: u32, _: rumormill::rng::Key) -> Vec<rumormill::workload::Operation<<Self as rumormill::node::Interface>::Request>> { loop {} }
        fn final_request() -> Option<<Self as rumormill::node::Interface>::Request> { loop {} }
        fn is_read(_: &<Self as rumormill::node::Interface>::Request) -> bool { loop {} }
        fn answers(_: &<Self as rumormill::node::Interface>::Request, _: &<Self as rumormill::node::Interface>::Response) -> bool { loop {} }
        fn function(_: &<Self as rumormill::node::Interface>::Request) -> &'static str { loop {} }
        fn keys(_: &<Self as rumormill::node::Interface>::Request) -> Vec<rumormill::Value> { loop {} }
        fn describe_request(_: &<Self as rumormill::node::Interface>::Request) -> Option<String> { loop {} }
        fn describe_response(_: &<Self as rumormill::node::Interface>::Response) -> Option<String> { loop {} }
        fn synopsis(_: &rumormill::workload::RunFigures<'_>) -> rumormill::workload::Synopsis { loop {} }
        fn ignores_late_response(_: rumormill::workload::Effects) -> bool { loop {} }
        fn is_about_its_node(_: &<Self as rumormill::node::Interface>::Request) -> bool { loop {} }
        fn added_value_mut(_: &mut <Self as rumormill::node::Interface>::Request) -> Option<&mut rumormill::Value> { loop {} }
        fn memory() -> Option<Box<dyn rumormill::workload::Memory<<Self as rumormill::node::Interface>::Request, <Self as rumormill::node::Interface>::Response>>> { loop {} }
        fn witness(_: &rumormill::id::Members) -> <Self as rumormill::workload::Workload>::Witness { loop {} }
        fn judge(_: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>) -> rumormill::workload::Judged<<Self as rumormill::workload::Workload>::Figures> { loop {} }
        fn judge_by(_: &<Self as rumormill::workload::Workload>::Config, _: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>) -> rumormill::workload::Judged<<Self as rumormill::workload::Workload>::Figures> { loop {} }
        fn judge_for(_: &<Self as rumormill::workload::Workload>::Config, _: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>, _: &[&str]) -> rumormill::workload::Judged<<Self as rumormill::workload::Workload>::Figures> { loop {} }
        fn verdict(_: &<Self as rumormill::workload::Workload>::Config, _: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>) -> rumormill::workload::Verdict { loop {} }
    }
};
fn f81<Own: rumormill::workload::txn::step::Store>(a0: &<Own as rumormill::workload::txn::step::Store>::Held, a1: &rumormill::Value) -> bool { <Own as rumormill::workload::txn::step::Store>::may_follow(a0, a1) }
const _: () = {
    struct Own<Held>(std::marker::PhantomData<fn(Held)>);
    impl<Held: rumormill::node::Data + Eq + 'static> Clone for Own<Held> {
        fn clone(&self) -> Self { loop {} }
    }
    impl<Held: rumormill::node::Data + Eq + 'static> Copy for Own<Held> {
    }
    impl<Held: rumormill::node::Data + Eq + 'static> std::fmt::Debug for Own<Held> {
        fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { loop {} }
    }
    impl<Held: rumormill::node::Data + Eq + 'static> PartialEq for Own<Held> {
        fn eq(&self, _: &Self) -> bool { loop {} }
    }
    impl<Held: rumormill::node::Data + Eq + 'static> Eq for Own<Held> {
    }
    impl<Held: rumormill::node::Data + Eq + 'static> std::hash::Hash for Own<Held> {
        fn hash<H: std::hash::Hasher>(&self, _: &mut H) { loop {} }
    }
    impl<Held: rumormill::node::Data + Eq + 'static> rumormill::workload::txn::step::Store for Own<Held> {
        const NAME: &'static str = panic!();
        const ABOUT: &'static str = panic!();
        const WRITE: &'static str = panic!();
        const WROTE: &'static str = panic!();
        const EMPTY: rumormill::workload::Verdict = panic!();
        const KEEPS_SELF_LINKS: bool = panic!();
        const FUTURE_READ_IN_ELLE: rumormill::workload::txn::evidence::InElle = panic!();
        const INFERS_BEYOND_ELLE: bool = panic!();
        const READS_SHOW_ORDER: bool = panic!();
        const INVENTED_IS_FATAL: bool = panic!();
        const LEARNS_FROM_TIME: bool = panic!();
        type Held = Held;
        fn written(_: Option<<Self as rumormill::workload::txn::step::Store>::Held>, _: rumormill::Value) -> <Self as rumormill::workload::txn::step::Store>::Held { loop {} }
        fn may_follow(_: &<Self as rumormill::workload::txn::step::Store>::Held, _: &rumormill::Value) -> bool { loop {} }
        fn advice(_: &rumormill::Value) -> &'static str { loop {} }
        fn evidence<'a>(_: &rumormill::workload::txn::history::History<'a, Self>, _: rumormill::workload::txn::evidence::Rigour) -> rumormill::workload::txn::evidence::Evidence<'a> { loop {} }
        fn evidence_by_order<'a>(_: &rumormill::workload::txn::history::History<'a, Self>, _: rumormill::workload::txn::evidence::VersionOrder) -> rumormill::workload::txn::evidence::Evidence<'a> { loop {} }
    }
};
fn f82(a0: &rumormill::report::Report<'_>, a1: rumormill::report::Paint) -> String { <rumormill::report::Report<'_>>::text(a0, a1) }
fn f83(a0: &rumormill::report::Report<'_>, a1: rumormill::report::Paint) -> String { <rumormill::report::Report<'_>>::short_text(a0, a1) }
const fn f84(a0: rumormill::sim::FileCall) -> &'static str { <rumormill::sim::FileCall>::id(a0) }
fn f85(a0: &str) -> Option<rumormill::sim::FileCall> { <rumormill::sim::FileCall>::from_id(a0) }
fn f86(a0: &rumormill::scenario::Scenario) -> bool { <rumormill::scenario::Scenario>::reacts(a0) }
fn f87(a0: &rumormill::sim::fault::Nemesis, a1: u64) -> bool { <rumormill::sim::fault::Nemesis>::reacts_with(a0, a1) }
fn f88<'a>(a0: &rumormill::scenario::Scenario, a1: impl Iterator<Item = &'a mut rumormill::time::Time>) { <rumormill::scenario::Scenario>::gather_batches(a0, a1) }
fn f89<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &mut rumormill::sim::client::Clients<Q, A>, a1: &Q, a2: rumormill::workload::Effects, a3: &[(rumormill::time::Time, rumormill::NodeId)]) -> std::ops::Range<usize> { <rumormill::sim::client::Clients<Q, A>>::add_for_new_clients(a0, a1, a2, a3) }
fn f90(a0: rumormill::sim::FileCall) -> bool { <rumormill::sim::FileCall>::is_structural(a0) }
fn f91(a0: rumormill::sim::FileCall, a1: String) -> rumormill::sim::FileOperation { <rumormill::sim::FileOperation>::new(a0, a1) }
fn f92(a0: &rumormill::sim::FileOperation) -> rumormill::sim::FileOperation { <rumormill::sim::FileOperation>::to_kind(a0) }
fn f93(a0: impl Into<String>) -> rumormill::workload::Synopsis { <rumormill::workload::Synopsis>::new(a0) }
fn f94(a0: &rumormill::sim::Record<'_>) -> bool { <rumormill::sim::Record<'_>>::is_annotation(a0) }
fn f95(a0: &rumormill::workload::RunFigures<'_>, a1: &str) -> rumormill::figure::Metric { <rumormill::workload::RunFigures<'_>>::metric(a0, a1) }
fn f96(a0: rumormill::sim::FileCall) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f97(a0: rumormill::sim::FileOperation) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash { a0 }
fn f98<'a>(a0: rumormill::workload::RunFigures<'a>) -> impl Clone + Copy + Default + Send + Sync + std::fmt::Debug { a0 }
fn f99(a0: rumormill::workload::Synopsis) -> impl Clone + Default + Send + Sync + std::fmt::Debug { a0 }
fn f100(a0: std::borrow::Cow<'static, str>) -> impl From<rumormill::sim::FileCall> { a0 }
