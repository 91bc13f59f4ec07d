//! Uses every public item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0(a0: &mut rumormill::cluster::ConditionNotMet) { let _: &mut rumormill::time::Span = &mut a0.limit; }
fn f1(a0: &mut rumormill::cluster::ConditionNotMet) { let _: &mut rumormill::time::Time = &mut a0.at; }
fn f2<'a, M>(a0: &mut rumormill::cluster::InFlight<'a, M>) { let _: &mut u32 = &mut a0.from; }
fn f3<'a, M>(a0: &mut rumormill::cluster::InFlight<'a, M>) { let _: &mut u32 = &mut a0.to; }
fn f4<'a, M>(a0: &mut rumormill::cluster::InFlight<'a, M>) { let _: &mut rumormill::time::Time = &mut a0.sent; }
fn f5<'a, M>(a0: &mut rumormill::cluster::InFlight<'a, M>) { let _: &mut rumormill::time::Time = &mut a0.due; }
fn f6<'a, M>(a0: &mut rumormill::cluster::InFlight<'a, M>) { let _: &mut &'a M = &mut a0.message; }
const fn f7(a0: u64) -> rumormill::time::Span { rumormill::cluster::ms(a0) }
const fn f8(a0: u64) -> rumormill::time::Span { rumormill::cluster::secs(a0) }
fn f9<M>(a0: M) -> rumormill::library::Arrival<M> { rumormill::library::Arrival::Content(a0) }
fn f10<M>() -> rumormill::library::Arrival<M> { rumormill::library::Arrival::Broken }
fn f11() -> rumormill::library::HandlerRng { rumormill::library::HandlerRng }
fn f12<Own: rumormill::node::Node>(a0: &Own) -> Option<Own> { <Own as rumormill::node::Node>::snapshot(a0) }
fn f13<Own: rumormill::node::Node>() -> rumormill::node::Invariants<Own> { <Own as rumormill::node::Node>::invariants() }
const _: () = {
    struct Own<Workload, Config, Message, Timer, Durable>(std::marker::PhantomData<fn(Workload, Config, Message, Timer, Durable)>);
    impl<Workload: rumormill::node::Interface + 'static, Config: rumormill::node::Data + 'static, Message: rumormill::node::Data + 'static, Timer: Copy + Eq + std::hash::Hash + std::fmt::Debug + 'static, Durable: rumormill::node::Data + Default + 'static> rumormill::node::Node for Own<Workload, Config, Message, Timer, Durable> {
        const ABOUT: &'static str = panic!();
        type Workload = Workload;
        type Config = Config;
        type Message = Message;
        type Timer = Timer;
        type Durable = Durable;
        fn start(_: &<Self as rumormill::node::Node>::Config, _: <Self as rumormill::node::Node>::Durable, _: &mut rumormill::node::Context<'_, Self>) -> Self { loop {} }
        fn on_request(self: &mut Self, _: rumormill::node::RequestOf<Self>, _: rumormill::node::Call, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_message(self: &mut Self, _: rumormill::NodeId, _: <Self as rumormill::node::Node>::Message, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_timer(self: &mut Self, _: <Self as rumormill::node::Node>::Timer, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_topology(self: &mut Self, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_answer(self: &mut Self, _: u64, _: Result<rumormill::service::Answer, rumormill::node::Rejection>, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn durable(self: &Self) -> &<Self as rumormill::node::Node>::Durable { loop {} }
        fn snapshot(self: &Self) -> Option<Self> { loop {} }
        fn invariants() -> rumormill::node::Invariants<Self> { loop {} }
        fn is_tick(_: &<Self as rumormill::node::Node>::Timer) -> bool { loop {} }
    }
};
fn f14(a0: &mut rumormill::process::Ended) { let _: &mut Option<String> = &mut a0.too_busy; }
fn f15<Own: rumormill::process::Judge>(a0: &Own) -> &'static [&'static str] { <Own as rumormill::process::Judge>::announced(a0) }
fn f16<Own: rumormill::process::Judge>(a0: &Own, a1: &rumormill::process::Body) -> rumormill::workload::Effects { <Own as rumormill::process::Judge>::effect(a0, a1) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::process::Judge for Own<Any> {
        fn setup(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::sim::Setup<rumormill::process::Foreign> { loop {} }
        fn tells_topology(self: &Self) -> bool { loop {} }
        fn waits_on(self: &Self, _: rumormill::workload::Effects) -> bool { loop {} }
        fn announced(self: &Self) -> &'static [&'static str] { loop {} }
        fn effect(self: &Self, _: &rumormill::process::Body) -> rumormill::workload::Effects { loop {} }
        fn response(self: &Self, _: &str, _: &str) -> Result<String, rumormill::wire::DecodeError> { loop {} }
        fn judged(self: &Self, _: &rumormill::scenario::Scenario, _: rumormill::process::Observed, _: Vec<rumormill::workload::Problem>, _: rumormill::time::Span) -> rumormill::run::Summary { loop {} }
    }
};
fn f17(a0: std::path::PathBuf) -> rumormill::process::Logs { rumormill::process::Logs::FolderForEachSeed(a0) }
fn f18(a0: &mut rumormill::process::Observed) { let _: &mut rumormill::watch::recording::Observations = &mut a0.observations; }
fn f19(a0: &mut rumormill::process::Observed) { let _: &mut Vec<(rumormill::NodeId, rumormill::time::Time)> = &mut a0.crashes; }
fn f20(a0: &mut rumormill::report::Told) { let _: &mut Vec<String> = &mut a0.notes; }
fn f21<Own: rumormill::run::Protocol>(a0: &Own, a1: &rumormill::scenario::Scenario) -> rumormill::run::Summary { <Own as rumormill::run::Protocol>::run_without_digest(a0, a1) }
fn f22<Own: rumormill::run::Protocol>(a0: &Own, a1: &rumormill::scenario::Scenario, a2: &[&str]) -> rumormill::run::Summary { <Own as rumormill::run::Protocol>::run_for(a0, a1, a2) }
fn f23<Own: rumormill::run::Protocol>(a0: &Own) -> bool { <Own as rumormill::run::Protocol>::tells_stories(a0) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::run::Protocol for Own<Any> {
        fn in_full(self: &Self, _: &rumormill::scenario::Scenario, _: &rumormill::scenario::document::Document) -> Result<rumormill::scenario::Scenario, rumormill::scenario::document::Misfit> { loop {} }
        fn drawn(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::run::Drawn { loop {} }
        fn run(self: &Self, _: &rumormill::scenario::Scenario, _: Option<rumormill::rng::Reseed>, _: Option<&mut dyn rumormill::sim::Onlooker>) -> rumormill::run::Summary { loop {} }
        fn run_without_digest(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::run::Summary { loop {} }
        fn run_for(self: &Self, _: &rumormill::scenario::Scenario, _: &[&str]) -> rumormill::run::Summary { loop {} }
        fn trials<'a>(self: &'a Self, _: &'a rumormill::scenario::Scenario) -> Box<dyn rumormill::run::Trials + 'a> { loop {} }
        fn arguments(self: &Self) -> &str { loop {} }
        fn tells_stories(self: &Self) -> bool { loop {} }
    }
};
fn f24(a0: &mut rumormill::run::Summary) { let _: &mut u32 = &mut a0.nodes; }
fn f25(a0: &mut rumormill::run::Summary) { let _: &mut bool = &mut a0.is_in_maelstrom; }
fn f26(a0: &mut rumormill::run::Summary) { let _: &mut bool = &mut a0.mutes; }
fn f27(a0: &mut rumormill::run::Summary) { let _: &mut Vec<(&'static str, bool)> = &mut a0.reached; }
fn f28(a0: &mut rumormill::run::Summary) { let _: &mut Option<rumormill::workload::time_to_all::Idle> = &mut a0.idle; }
fn f29<Own: rumormill::run::Trials>(a0: &mut Own, a1: rumormill::rng::Reseed) -> Result<Option<String>, rumormill::run::NotCopied> { <Own as rumormill::run::Trials>::fails_with(a0, a1) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::run::Trials for Own<Any> {
        fn judge(self: &mut Self, _: &[rumormill::sim::deviations::Deviation]) -> rumormill::run::Judgement { loop {} }
        fn decisions(self: &mut Self, _: &[rumormill::sim::deviations::Deviation], _: &std::ops::Range<rumormill::time::Time>) -> Vec<rumormill::sim::Decision> { loop {} }
        fn fails_with(self: &mut Self, _: rumormill::rng::Reseed) -> Result<Option<String>, rumormill::run::NotCopied> { loop {} }
    }
};
fn f30(a0: &mut rumormill::scenario::Scenario) { let _: &mut rumormill::time::Span = &mut a0.warmup; }
fn f31(a0: &mut rumormill::scenario::Scenario) { let _: &mut bool = &mut a0.bytes; }
fn f32(a0: &mut rumormill::scenario::expect::Expect) { let _: &mut Option<u32> = &mut a0.engine; }
fn f33(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.overflows; }
fn f34(a0: &mut rumormill::sim::Counters) { let _: &mut Option<rumormill::sim::Pace> = &mut a0.pace; }
fn f35<'a>(a0: rumormill::NodeId) -> rumormill::sim::Record<'a> { rumormill::sim::Record::PauseEnds(a0) }
fn f36<'a>(a0: rumormill::NodeId, a1: rumormill::service::Service, a2: &'a dyn rumormill::wire::Payload) -> rumormill::sim::Record<'a> { rumormill::sim::Record::AnswerDropped(a0, a1, a2) }
fn f37<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut Option<std::sync::Arc<rumormill::topology::Layout>> = &mut a0.neighbours; }
fn f38<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut rumormill::time::Time = &mut a0.load_start; }
fn f39() -> rumormill::sim::WhenBusy { rumormill::sim::WhenBusy::Waits }
fn f40(a0: rumormill::id::NodeSet) -> rumormill::sim::fault::FaultKind { rumormill::sim::fault::FaultKind::Kill(a0) }
fn f41(a0: rumormill::id::NodeSet) -> rumormill::sim::fault::FaultKind { rumormill::sim::fault::FaultKind::Join(a0) }
fn f42(a0: rumormill::sim::fault::Busy) -> rumormill::sim::fault::FaultKind { rumormill::sim::fault::FaultKind::Busy(a0) }
fn f43(a0: rumormill::id::NodeSet) -> rumormill::sim::fault::FaultKind { rumormill::sim::fault::FaultKind::Suspend(a0) }
fn f44(a0: &mut rumormill::sim::fault::Nemesis) { let _: &mut Option<rumormill::sim::fault::Churn> = &mut a0.churn; }
fn f45() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Kill }
fn f46() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Suspend }
fn f47() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Churn }
fn f48(a0: &mut rumormill::sim::network::LinkChange) { let _: &mut Option<[rumormill::id::NodeSet; 2]> = &mut a0.between; }
fn f49(a0: &mut rumormill::sim::network::NetworkConfig) { let _: &mut Option<std::sync::Arc<rumormill::sim::regions::RegionLinks>> = &mut a0.regions; }
fn f50(a0: &mut rumormill::sweep::SeedOutcome) { let _: &mut bool = &mut a0.is_unknown; }
fn f51(a0: &mut rumormill::sweep::SeedOutcome) { let _: &mut Vec<(&'static str, bool)> = &mut a0.reached; }
fn f52(a0: &mut rumormill::sweep::Tally) { let _: &mut u64 = &mut a0.unknown; }
fn f53(a0: &mut rumormill::sweep::Tally) { let _: &mut Option<(u64, String)> = &mut a0.first_unknown; }
fn f54(a0: &mut rumormill::sweep::Tally) { let _: &mut Vec<(&'static str, u64)> = &mut a0.reached; }
fn f55(a0: &mut rumormill::sweep::folder::Folder) { let _: &mut Box<rumormill::sweep::manifest::Manifest> = &mut a0.manifest; }
fn f56(a0: &mut rumormill::sweep::manifest::Manifest) { let _: &mut Vec<u32> = &mut a0.engines; }
fn f57(a0: &mut rumormill::sweep::manifest::Manifest) { let _: &mut Option<String> = &mut a0.protocol; }
fn f58() -> rumormill::topology::Topology { rumormill::topology::Topology::Ring }
fn f59(a0: u32) -> rumormill::topology::Topology { rumormill::topology::Topology::RandomRegular(a0) }
fn f60(a0: &mut rumormill::topology::Topology) { if let rumormill::topology::Topology::Random { outbound, inbound, .. } = a0 { let _: &mut u32 = outbound; let _: &mut u32 = inbound; } }
fn f61(a0: &mut rumormill::topology::Topology) { if let rumormill::topology::Topology::SmallWorld { k, rewire, .. } = a0 { let _: &mut u32 = k; let _: &mut rumormill::ratio::Chance = rewire; } }
fn f62(a0: &mut rumormill::watch::kept::Header) { let _: &mut u32 = &mut a0.trace; }
fn f63(a0: &mut rumormill::watch::kept::Kept) { let _: &mut Option<u64> = &mut a0.cut_off; }
fn f64(a0: &mut rumormill::watch::kept::Kept) { let _: &mut u64 = &mut a0.unnamed_faults; }
fn f65() -> rumormill::watch::recording::How { rumormill::watch::recording::How::Ignored }
fn f66() -> rumormill::watch::recording::How { rumormill::watch::recording::How::Gone }
fn f67() -> rumormill::watch::recording::Life { rumormill::watch::recording::Life::MissesAnswer }
fn f68(a0: &mut rumormill::watch::recording::Recording) { let _: &mut Vec<(rumormill::time::Time, rumormill::NodeId, rumormill::workload::membership::Event)> = &mut a0.beliefs; }
fn f69(a0: &mut rumormill::watch::recording::Recording) { let _: &mut Vec<(rumormill::time::Time, rumormill::NodeId, u16)> = &mut a0.events; }
fn f70(a0: &mut rumormill::watch::recording::Recording) { let _: &mut rumormill::watch::recording::Names = &mut a0.event_texts; }
fn f71(a0: &mut rumormill::watch::recording::Recording) { let _: &mut Vec<rumormill::Value> = &mut a0.given; }
fn f72(a0: &mut rumormill::watch::recording::Recording) { let _: &mut std::collections::BTreeMap<rumormill::NodeId, rumormill::watch::recording::LastRead> = &mut a0.last_reads; }
fn f73(a0: &mut rumormill::watch::recording::spread::Spread) { let _: &mut Vec<(String, rumormill::id::NodeSet)> = &mut a0.regions; }
fn f74<Own: rumormill::wire::Payload>(a0: &Own) -> bool { <Own as rumormill::wire::Payload>::may_hide_values(a0) }
fn f75<Own: rumormill::wire::Payload>(a0: &Own) -> bool { <Own as rumormill::wire::Payload>::was_sent(a0) }
fn f76<'a>(a0: &mut rumormill::workload::Facts<'a>) { let _: &mut &'a dyn rumormill::workload::FaultLog = &mut a0.fault_log; }
fn f77<'a>(a0: &mut rumormill::workload::Facts<'a>) { let _: &mut rumormill::time::Time = &mut a0.storm_end; }
fn f78<'a>(a0: &mut rumormill::workload::Facts<'a>) { let _: &mut rumormill::time::Time = &mut a0.ended; }
fn f79<'a>(a0: &mut rumormill::workload::Facts<'a>) { let _: &mut u64 = &mut a0.messages; }
fn f80<Own: rumormill::workload::FaultLog>(a0: Own) -> impl Sized + std::fmt::Debug + Send + Sync { a0 }
fn f81<Own: rumormill::workload::FaultLog>(a0: &Own) -> Vec<rumormill::workload::FaultPeriod> { <Own as rumormill::workload::FaultLog>::periods(a0) }
fn f82<Own: rumormill::workload::FaultLog>(a0: &Own) -> Vec<(rumormill::NodeId, rumormill::time::Time)> { <Own as rumormill::workload::FaultLog>::gone(a0) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> std::fmt::Debug for Own<Any> {
        fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { loop {} }
    }
    impl<Any: 'static> rumormill::workload::FaultLog for Own<Any> {
        fn periods(self: &Self) -> Vec<rumormill::workload::FaultPeriod> { loop {} }
    }
};
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> std::fmt::Debug for Own<Any> {
        fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { loop {} }
    }
    impl<Any: 'static> rumormill::workload::FaultLog for Own<Any> {
        fn periods(self: &Self) -> Vec<rumormill::workload::FaultPeriod> { loop {} }
        fn gone(self: &Self) -> Vec<(rumormill::NodeId, rumormill::time::Time)> { loop {} }
    }
};
fn f83(a0: &mut rumormill::workload::FaultPeriod) { let _: &mut &'static str = &mut a0.kind; }
fn f84(a0: &mut rumormill::workload::FaultPeriod) { let _: &mut Vec<rumormill::NodeId> = &mut a0.nodes; }
fn f85(a0: &mut rumormill::workload::FaultPeriod) { let _: &mut rumormill::time::Time = &mut a0.from; }
fn f86(a0: &mut rumormill::workload::FaultPeriod) { let _: &mut rumormill::time::Time = &mut a0.to; }
fn f87() -> rumormill::workload::Trouble { rumormill::workload::Trouble::Kill }
fn f88() -> rumormill::workload::Trouble { rumormill::workload::Trouble::Suspend }
fn f89<E, Own: rumormill::workload::Witness<E>>(a0: &mut Own, a1: rumormill::time::Time, a2: rumormill::NodeId, a3: &E, a4: u64) { <Own as rumormill::workload::Witness<E>>::see_among(a0, a1, a2, a3, a4) }
fn f90<E, Own: rumormill::workload::Witness<E>>(a0: &Own) -> Option<(rumormill::time::Time, u64)> { <Own as rumormill::workload::Witness<E>>::last_news(a0) }
fn f91<E, Own: rumormill::workload::Witness<E>>(a0: &Own) -> Option<Own> where Own: Sized { <Own as rumormill::workload::Witness<E>>::snapshot(a0) }
fn f92<E, Own: rumormill::workload::Witness<E>>(a0: &mut Own, a1: &rumormill::id::NodeSet) { <Own as rumormill::workload::Witness<E>>::leave_out(a0, a1) }
fn f93<E, Own: rumormill::workload::Witness<E>>(a0: &mut Own, a1: &[(String, rumormill::id::NodeSet)]) { <Own as rumormill::workload::Witness<E>>::divide(a0, a1) }
fn f94<E, Own: rumormill::workload::Witness<E>>(a0: &mut Own, a1: rumormill::time::Time, a2: rumormill::NodeId, a3: &rumormill::Value) { <Own as rumormill::workload::Witness<E>>::observe(a0, a1, a2, a3) }
const _: () = {
    struct Own<E>(std::marker::PhantomData<fn(E)>);
    impl<E: 'static> rumormill::workload::Witness<E> for Own<E> {
        fn see(self: &mut Self, _: rumormill::time::Time, _: rumormill::NodeId, _: &E) { loop {} }
        fn see_among(self: &mut Self, _: rumormill::time::Time, _: rumormill::NodeId, _: &E, _: u64) { loop {} }
        fn last_news(self: &Self) -> Option<(rumormill::time::Time, u64)> { loop {} }
        fn snapshot(self: &Self) -> Option<Self> where Self: Sized { loop {} }
        fn leave_out(self: &mut Self, _: &rumormill::id::NodeSet) { loop {} }
        fn divide(self: &mut Self, _: &[(String, rumormill::id::NodeSet)]) { loop {} }
        fn rise(self: &mut Self, _: rumormill::time::Time, _: rumormill::NodeId) { loop {} }
        fn observe(self: &mut Self, _: rumormill::time::Time, _: rumormill::NodeId, _: &rumormill::Value) { loop {} }
    }
};
fn f95<Own: rumormill::workload::Workload>() -> bool { <Own as rumormill::workload::Workload>::IS_IN_MAELSTROM }
fn f96<Own: rumormill::workload::Workload>() -> &'static [&'static str] { <Own as rumormill::workload::Workload>::ANNOUNCED }
fn f97<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::workload::Workload>::Config, a1: &rumormill::id::Members) -> Option<(&'static str, String)> { <Own as rumormill::workload::Workload>::problem_in(a0, a1) }
fn f98<Own: rumormill::workload::Workload>(a0: rumormill::workload::Effects) -> bool { <Own as rumormill::workload::Workload>::ignores_late_response(a0) }
fn f99<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::workload::Workload>::Config, a1: &[rumormill::workload::EntryOf<Own>], a2: &<Own as rumormill::workload::Workload>::Witness, a3: &rumormill::workload::Facts<'_>, a4: &[&str]) -> rumormill::workload::Judged<<Own as rumormill::workload::Workload>::Figures> { <Own as rumormill::workload::Workload>::judge_for(a0, a1, a2, a3, a4) }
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
        type Config = Config;
        type Witness = Witness;
        type Figures = Figures;
        fn draw(_: &<Self as rumormill::workload::Workload>::Config, _: &rumormill::id::Members, _: u32, _: rumormill::rng::Key) -> Vec<rumormill::workload::Operation<<Self as rumormill::node::Interface>::Request>> { loop {} }
        fn witness(_: &rumormill::id::Members) -> <Self as rumormill::workload::Workload>::Witness { loop {} }
        fn judge(_: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>) -> rumormill::workload::Judged<<Self as rumormill::workload::Workload>::Figures> { loop {} }
    }
};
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
        fn ignores_late_response(_: rumormill::workload::Effects) -> bool { loop {} }
        fn memory() -> Option<Box<dyn rumormill::workload::Memory<<Self as rumormill::node::Interface>::Request, <Self as rumormill::node::Interface>::Response>>> { loop {} }
        fn witness(_: &rumormill::id::Members) -> <Self as rumormill::workload::Workload>::Witness { loop {} }
        fn judge(_: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>) -> rumormill::workload::Judged<<Self as rumormill::workload::Workload>::Figures> { loop {} }
        fn judge_by(_: &<Self as rumormill::workload::Workload>::Config, _: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>) -> rumormill::workload::Judged<<Self as rumormill::workload::Workload>::Figures> { loop {} }
        fn judge_for(_: &<Self as rumormill::workload::Workload>::Config, _: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>, _: &[&str]) -> rumormill::workload::Judged<<Self as rumormill::workload::Workload>::Figures> { loop {} }
        fn verdict(_: &<Self as rumormill::workload::Workload>::Config, _: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>) -> rumormill::workload::Verdict { loop {} }
    }
};
fn f100(a0: &mut rumormill::workload::membership::Config) { let _: &mut rumormill::workload::load::Load = &mut a0.load; }
fn f101(a0: &mut rumormill::workload::membership::Config) { let _: &mut u32 = &mut a0.leaves; }
fn f102(a0: rumormill::workload::membership::Config) -> rumormill::workload::membership::Config { rumormill::workload::membership::Config { ..a0 } }
fn f103(a0: bool) -> rumormill::workload::membership::Event { rumormill::workload::membership::Event::Began { everybody: a0 } }
fn f104(a0: rumormill::NodeId) -> rumormill::workload::membership::Event { rumormill::workload::membership::Event::Joined { peer: a0 } }
fn f105(a0: rumormill::NodeId) -> rumormill::workload::membership::Event { rumormill::workload::membership::Event::Suspected { peer: a0 } }
fn f106(a0: rumormill::NodeId) -> rumormill::workload::membership::Event { rumormill::workload::membership::Event::Refuted { peer: a0 } }
fn f107(a0: rumormill::NodeId) -> rumormill::workload::membership::Event { rumormill::workload::membership::Event::Removed { peer: a0 } }
fn f108() -> rumormill::workload::membership::Event { rumormill::workload::membership::Event::Renewed }
fn f109(a0: &mut rumormill::workload::membership::Figures) { let _: &mut u64 = &mut a0.missing_count; }
fn f110(a0: &mut rumormill::workload::membership::Figures) { let _: &mut u64 = &mut a0.ghost_count; }
fn f111(a0: rumormill::workload::membership::Figures) -> rumormill::workload::membership::Figures { rumormill::workload::membership::Figures { ..a0 } }
fn f112() -> rumormill::workload::membership::Request { rumormill::workload::membership::Request::Members }
fn f113() -> rumormill::workload::membership::Request { rumormill::workload::membership::Request::Leave }
fn f114(a0: rumormill::workload::membership::Listed, a1: rumormill::workload::membership::Listed) -> rumormill::workload::membership::Response { rumormill::workload::membership::Response::MembersOk { alive: a0, suspect: a1 } }
fn f115() -> rumormill::workload::membership::Response { rumormill::workload::membership::Response::LeaveOk }
fn f116(a0: &rumormill::sweep::Tally) -> u8 { <rumormill::sweep::Tally>::exit_code(a0) }
fn f117(a0: &rumormill::workload::time_to_all::Arrivals, a1: rumormill::time::Time, a2: u32) -> Option<rumormill::time::Span> { <rumormill::workload::time_to_all::Arrivals>::elapsed(a0, a1, a2) }
fn f118<T: Copy>(a0: &rumormill::sim::queue::Queue<T>) -> impl Iterator<Item = (rumormill::time::Time, T)> { <rumormill::sim::queue::Queue<T>>::iter(a0) }
const fn f119(a0: rumormill::watch::recording::How) -> bool { <rumormill::watch::recording::How>::is_new(a0) }
fn f120(a0: &rumormill::sweep::manifest::Manifest) -> bool { <rumormill::sweep::manifest::Manifest>::is_of_this_engine(a0) }
fn f121(a0: &rumormill::sweep::manifest::Manifest, a1: &str) -> String { <rumormill::sweep::manifest::Manifest>::engine_names(a0, a1) }
fn f122(a0: &rumormill::protocol::swim::Swim) -> (u64, u64) { <rumormill::protocol::swim::Swim>::probes(a0) }
fn f123(a0: impl Into<std::borrow::Cow<'static, str>>, a1: impl Into<String>) -> rumormill::workload::Problem { <rumormill::workload::Problem>::new(a0, a1) }
fn f124(a0: &rumormill::watch::kept::Header) -> u32 { <rumormill::watch::kept::Header>::engine(a0) }
fn f125(a0: &rumormill::watch::kept::Kept) -> Option<String> { <rumormill::watch::kept::Kept>::missing(a0) }
fn f126<M: Clone>(a0: rumormill::time::Span) -> rumormill::library::Connections<M> { <rumormill::library::Connections<M>>::new(a0) }
fn f127<M: Clone>(a0: &rumormill::library::Connections<M>) -> impl Iterator<Item = rumormill::NodeId> { <rumormill::library::Connections<M>>::peers(a0) }
fn f128<M: Clone, N: rumormill::node::Node<Message = rumormill::library::Frame<M>>>(a0: &mut rumormill::library::Connections<M>, a1: &mut rumormill::node::Context<'_, N>, a2: rumormill::NodeId, a3: M) { <rumormill::library::Connections<M>>::send::<N>(a0, a1, a2, a3) }
fn f129<M: Clone, N: rumormill::node::Node<Message = rumormill::library::Frame<M>>>(a0: &mut rumormill::library::Connections<M>, a1: &mut rumormill::node::Context<'_, N>, a2: rumormill::NodeId) { <rumormill::library::Connections<M>>::close::<N>(a0, a1, a2) }
fn f130<M: Clone, N: rumormill::node::Node<Message = rumormill::library::Frame<M>>>(a0: &mut rumormill::library::Connections<M>, a1: &mut rumormill::node::Context<'_, N>, a2: rumormill::NodeId, a3: rumormill::library::Frame<M>) -> Vec<rumormill::library::Arrival<M>> { <rumormill::library::Connections<M>>::receive::<N>(a0, a1, a2, a3) }
fn f131<M: Clone, N: rumormill::node::Node<Message = rumormill::library::Frame<M>>>(a0: &mut rumormill::library::Connections<M>, a1: &mut rumormill::node::Context<'_, N>, a2: <N as rumormill::node::Node>::Timer) -> Vec<rumormill::NodeId> { <rumormill::library::Connections<M>>::tick::<N>(a0, a1, a2) }
fn f132<'own, N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &'own rumormill::cluster::Cluster<N>) -> Vec<rumormill::cluster::InFlight<'own, <N as rumormill::node::Node>::Message>> { <rumormill::cluster::Cluster<N>>::in_flight(a0) }
fn f133<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &rumormill::cluster::Cluster<N>, a1: u32) -> Vec<(rumormill::time::Time, <N as rumormill::node::Node>::Timer)> { <rumormill::cluster::Cluster<N>>::timers(a0, a1) }
fn f134<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: u32, a2: u32) { <rumormill::cluster::Cluster<N>>::deliver(a0, a1, a2) }
fn f135<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: u32, a2: u32) { <rumormill::cluster::Cluster<N>>::lose(a0, a1, a2) }
fn f136<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &rumormill::cluster::Cluster<N>) -> rumormill::scenario::Scenario { <rumormill::cluster::Cluster<N>>::scenario(a0) }
fn f137<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &rumormill::cluster::Cluster<N>) -> rumormill::run::Summary { <rumormill::cluster::Cluster<N>>::judge(a0) }
fn f138<'a, N: rumormill::node::Node, T>(a0: &mut rumormill::node::Context<'a, N>, a1: impl FnOnce(&mut rumormill::node::Context<'a, N>) -> T) -> T { <rumormill::node::Context<'a, N>>::lend_rng::<T>(a0, a1) }
fn f139(a0: &rumormill::workload::FaultPeriod, a1: rumormill::NodeId, a2: rumormill::NodeId) -> bool { <rumormill::workload::FaultPeriod>::cuts(a0, a1, a2) }
fn f140<N>() -> rumormill::node::Invariants<N> { <rumormill::node::Invariants<N>>::new() }
fn f141<N>(a0: rumormill::node::Invariants<N>, a1: &'static str, a2: impl FnMut(rumormill::node::View<'_, N>) -> bool + 'static) -> rumormill::node::Invariants<N> { <rumormill::node::Invariants<N>>::always(a0, a1, a2) }
fn f142<N>(a0: rumormill::node::Invariants<N>, a1: &'static str, a2: impl FnMut(rumormill::node::View<'_, N>) -> bool + 'static) -> rumormill::node::Invariants<N> { <rumormill::node::Invariants<N>>::eventually(a0, a1, a2) }
fn f143<N>(a0: rumormill::node::Invariants<N>, a1: &'static str, a2: impl FnMut(rumormill::node::View<'_, N>) -> bool + 'static) -> rumormill::node::Invariants<N> { <rumormill::node::Invariants<N>>::sometimes(a0, a1, a2) }
fn f144<N>(a0: &rumormill::node::Invariants<N>) -> bool { <rumormill::node::Invariants<N>>::is_empty(a0) }
fn f145(a0: &mut rumormill::watch::recording::Names, a1: usize, a2: &str, a3: &str) -> u16 { <rumormill::watch::recording::Names>::place_among(a0, a1, a2, a3) }
fn f146(a0: &mut rumormill::library::HandlerRng) -> u64 { <rumormill::library::HandlerRng>::next_u64(a0) }
fn f147<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: u32) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Cluster<N>>::new(a0) }
fn f148<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &str) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Cluster<N>>::from_scenario(a0) }
fn f149<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &rumormill::cluster::Cluster<N>) -> rumormill::time::Time { <rumormill::cluster::Cluster<N>>::now(a0) }
fn f150<'own, N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &'own rumormill::cluster::Cluster<N>, a1: u32) -> &'own N { <rumormill::cluster::Cluster<N>>::node(a0, a1) }
fn f151<'own, N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &'own rumormill::cluster::Cluster<N>) -> impl Iterator<Item = &'own N> { <rumormill::cluster::Cluster<N>>::nodes(a0) }
fn f152<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &rumormill::cluster::Cluster<N>, a1: u32) -> bool { <rumormill::cluster::Cluster<N>>::is_up(a0, a1) }
fn f153<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &rumormill::cluster::Cluster<N>) -> rumormill::sim::Digest { <rumormill::cluster::Cluster<N>>::digest(a0) }
fn f154<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: rumormill::time::Span) { <rumormill::cluster::Cluster<N>>::run_for(a0, a1) }
fn f155<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>) -> bool { <rumormill::cluster::Cluster<N>>::step(a0) }
fn f156<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: rumormill::time::Span, a2: impl Fn(&rumormill::cluster::Cluster<N>) -> bool) -> Result<rumormill::time::Time, rumormill::cluster::ConditionNotMet> { <rumormill::cluster::Cluster<N>>::run_until(a0, a1, a2) }
fn f157<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: u32, a2: rumormill::node::RequestOf<N>) -> Result<rumormill::node::ResponseOf<N>, rumormill::workload::Reason> { <rumormill::cluster::Cluster<N>>::call(a0, a1, a2) }
fn f158<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: u32, a2: rumormill::node::RequestOf<N>) -> rumormill::cluster::Sent { <rumormill::cluster::Cluster<N>>::send(a0, a1, a2) }
fn f159<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &rumormill::cluster::Cluster<N>, a1: &rumormill::cluster::Sent) -> Option<Result<rumormill::node::ResponseOf<N>, rumormill::workload::Reason>> { <rumormill::cluster::Cluster<N>>::outcome(a0, a1) }
fn f160<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: u32) { <rumormill::cluster::Cluster<N>>::crash(a0, a1) }
fn f161<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: u32) { <rumormill::cluster::Cluster<N>>::wipe(a0, a1) }
fn f162<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: u32) { <rumormill::cluster::Cluster<N>>::restart(a0, a1) }
fn f163<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: u32) { <rumormill::cluster::Cluster<N>>::pause(a0, a1) }
fn f164<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: u32) { <rumormill::cluster::Cluster<N>>::resume(a0, a1) }
fn f165<'a, N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: impl IntoIterator<Item = &'a [u32]>) { <rumormill::cluster::Cluster<N>>::partition(a0, a1) }
fn f166<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: &[u32], a2: &[u32]) { <rumormill::cluster::Cluster<N>>::cut(a0, a1, a2) }
fn f167<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: rumormill::sim::network::LinkChange) { <rumormill::cluster::Cluster<N>>::change_links(a0, a1) }
fn f168<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>) { <rumormill::cluster::Cluster<N>>::heal(a0) }
fn f169<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: rumormill::sim::fault::FaultKind) { <rumormill::cluster::Cluster<N>>::begin(a0, a1) }
fn f170<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: impl Fn(&rumormill::cluster::Cluster<N>) -> bool + 'static, a2: impl FnOnce(&mut rumormill::cluster::Cluster<N>) + 'static) { <rumormill::cluster::Cluster<N>>::when(a0, a1, a2) }
const _: rumormill::watch::transcript::Window = <rumormill::watch::transcript::Window>::NONE;
fn f171(a0: &rumormill::workload::membership::Listed) -> impl Iterator<Item = rumormill::NodeId> { <rumormill::workload::membership::Listed>::iter(a0) }
fn f172(a0: &rumormill::workload::membership::Listed, a1: rumormill::NodeId) -> bool { <rumormill::workload::membership::Listed>::contains(a0, a1) }
fn f173(a0: &rumormill::watch::recording::Recording) -> rumormill::watch::recording::Observations { <rumormill::watch::recording::Observations>::of(a0) }
const _: rumormill::time::Span = <rumormill::time::Span>::EVER;
fn f174<'own>(a0: &'own rumormill::process::Company) -> Option<&'own std::io::Error> { <rumormill::process::Company>::shortage(a0) }
fn f175(a0: &rumormill::sim::Pace) -> f64 { <rumormill::sim::Pace>::rate(a0) }
fn f176<T>() -> rumormill::library::TimerMap<T> { <rumormill::library::TimerMap<T>>::new() }
fn f177<T>(a0: &mut rumormill::library::TimerMap<T>, a1: T) -> u64 { <rumormill::library::TimerMap<T>>::insert(a0, a1) }
fn f178<T>(a0: &mut rumormill::library::TimerMap<T>, a1: u64) -> T { <rumormill::library::TimerMap<T>>::remove(a0, a1) }
fn f179<T>(a0: &mut rumormill::library::TimerMap<T>, a1: impl Fn(&T) -> bool) -> Option<u64> { <rumormill::library::TimerMap<T>>::take(a0, a1) }
fn f180<T>(a0: &rumormill::library::TimerMap<T>) -> usize { <rumormill::library::TimerMap<T>>::len(a0) }
fn f181<T>(a0: &rumormill::library::TimerMap<T>) -> bool { <rumormill::library::TimerMap<T>>::is_empty(a0) }
fn f182<'a, N: rumormill::node::Node>(a0: &rumormill::node::Context<'a, N>) -> impl Iterator<Item = rumormill::NodeId> { <rumormill::node::Context<'a, N>>::peers(a0) }
fn f183<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'_, N, W>) -> rumormill::sim::Digest { <rumormill::sim::Sim<'_, N, W>>::digest(a0) }
fn f184<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'_, N, W>) -> rumormill::sim::Digest { <rumormill::sim::Sim<'_, N, W>>::sealed(a0) }
fn f185<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'_, N, W>) -> rumormill::sim::Counters { <rumormill::sim::Sim<'_, N, W>>::counters(a0) }
fn f186<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'_, N, W>) -> &'own [rumormill::workload::Entry<rumormill::node::RequestOf<N>, rumormill::node::ResponseOf<N>>] { <rumormill::sim::Sim<'_, N, W>>::history(a0) }
fn f187<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'_, N, W>, a1: rumormill::NodeId) -> Option<&'own N> { <rumormill::sim::Sim<'_, N, W>>::node(a0, a1) }
fn f188<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'_, N, W>) -> Option<(rumormill::NodeId, &'static str)> { <rumormill::sim::Sim<'_, N, W>>::handling(a0) }
fn f189<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'_, N, W>) -> &'own [(rumormill::NodeId, rumormill::time::Time)] { <rumormill::sim::Sim<'_, N, W>>::wipes(a0) }
fn f190<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'_, N, W>) -> &'own [(rumormill::NodeId, rumormill::time::Time)] { <rumormill::sim::Sim<'_, N, W>>::crashes(a0) }
fn f191<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'_, N, W>) -> &'own [(rumormill::NodeId, rumormill::time::Time)] { <rumormill::sim::Sim<'_, N, W>>::kills(a0) }
fn f192<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'_, N, W>) -> &'own [u64] { <rumormill::sim::Sim<'_, N, W>>::cut_by(a0) }
fn f193<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'_, N, W>) -> &'own W { <rumormill::sim::Sim<'_, N, W>>::witness(a0) }
fn f194(a0: &rumormill::workload::counter::ledger::Ledger, a1: rumormill::NodeId, a2: i64, a3: (rumormill::time::Time, rumormill::time::Time)) -> Option<Option<rumormill::time::Span>> { <rumormill::workload::counter::ledger::Ledger>::elapsed_to_all(a0, a1, a2, a3) }
fn f195(a0: rumormill::workload::time_to_all::ToAll, a1: impl IntoIterator<Item = Option<rumormill::time::Span>>) -> rumormill::workload::time_to_all::ToAll { <rumormill::workload::time_to_all::ToAll>::with_elapsed(a0, a1) }
fn f196(a0: rumormill::workload::time_to_all::ToAll, a1: rumormill::workload::time_to_all::Basis) -> rumormill::workload::time_to_all::ToAll { <rumormill::workload::time_to_all::ToAll>::known_from(a0, a1) }
fn f197(a0: &rumormill::workload::time_to_all::ToAll, a1: &str) -> Vec<(&'static str, String)> { <rumormill::workload::time_to_all::ToAll>::rows(a0, a1) }
fn f198(a0: &rumormill::workload::set_full::SetHistory<'_>, a1: &rumormill::workload::Facts<'_>, a2: impl Fn(&rumormill::Value) -> Option<rumormill::workload::set_full::FirstTwo>) -> rumormill::workload::set_full::Strict { <rumormill::workload::set_full::SetHistory<'_>>::strict(a0, a1, a2) }
fn f199(a0: &rumormill::workload::set_full::SetHistory<'_>, a1: &rumormill::workload::set_full::Strict, a2: &[(rumormill::NodeId, rumormill::time::Time)], a3: impl Fn(&rumormill::Value) -> Option<rumormill::workload::set_full::FirstTwo>) -> Vec<rumormill::Value> { <rumormill::workload::set_full::SetHistory<'_>>::kept(a0, a1, a2, a3) }
fn f200<F: Default>(a0: Vec<rumormill::workload::Problem>) -> rumormill::workload::Judged<F> { <rumormill::workload::Judged<F>>::new(a0) }
fn f201<F: Default>(a0: rumormill::workload::Judged<F>, a1: &'static str, a2: rumormill::figure::Metric) -> rumormill::workload::Judged<F> { <rumormill::workload::Judged<F>>::with(a0, a1, a2) }
fn f202(a0: &mut rumormill::scenario::expect::Expect, a1: String) { <rumormill::scenario::expect::Expect>::pin(a0, a1) }
fn f203(a0: &rumormill::workload::deliveries::Deliveries, a1: &rumormill::Value, a2: rumormill::time::Time) -> Option<rumormill::time::Span> { <rumormill::workload::deliveries::Deliveries>::elapsed_to_all(a0, a1, a2) }
fn f204(a0: &rumormill::workload::deliveries::Deliveries, a1: &rumormill::Value) -> Option<rumormill::workload::set_full::FirstTwo> { <rumormill::workload::deliveries::Deliveries>::first_two(a0, a1) }
fn f205(a0: &rumormill::workload::deliveries::Deliveries) -> rumormill::workload::time_to_all::Basis { <rumormill::workload::deliveries::Deliveries>::basis(a0) }
fn f206(a0: &rumormill::sweep::findings::Findings<'_>, a1: &rumormill::sweep::vary::Point) -> Option<(usize, f64)> { <rumormill::sweep::findings::Findings<'_>>::best(a0, a1) }
fn f207(a0: &rumormill::sweep::findings::Findings<'_>) -> String { <rumormill::sweep::findings::Findings<'_>>::answer(a0) }
fn f208<'a, N>(a0: rumormill::node::View<'a, N>) -> rumormill::time::Time { <rumormill::node::View<'a, N>>::now(a0) }
fn f209<'a, N>(a0: rumormill::node::View<'a, N>) -> &'a rumormill::id::Members { <rumormill::node::View<'a, N>>::members(a0) }
fn f210<'a, N>(a0: rumormill::node::View<'a, N>, a1: rumormill::NodeId) -> Option<&'a N> { <rumormill::node::View<'a, N>>::node(a0, a1) }
fn f211<'a, N>(a0: rumormill::node::View<'a, N>) -> impl Iterator<Item = (rumormill::NodeId, &'a N)> { <rumormill::node::View<'a, N>>::nodes(a0) }
fn f212(a0: &mut rumormill::svg::Drawing, a1: &str, a2: &str, a3: usize) { <rumormill::svg::Drawing>::paragraph(a0, a1, a2, a3) }
fn f213(a0: &mut rumormill::svg::Drawing, a1: u32) { <rumormill::svg::Drawing>::limit(a0, a1) }
fn f214(a0: &mut rumormill::svg::Drawing, a1: u32, a2: u32, a3: &str) { <rumormill::svg::Drawing>::cross(a0, a1, a2, a3) }
fn f215(a0: &mut rumormill::svg::Drawing, a1: u32, a2: u32, a3: &str, a4: &str) { <rumormill::svg::Drawing>::sign(a0, a1, a2, a3, a4) }
fn f216(a0: u32) -> [f64; 3] { <rumormill::protocol::heartbeat::Heartbeat>::wrong_alarms_of_phi(a0) }
fn f217<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: u64) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::seed(a0, a1) }
fn f218<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: impl Into<rumormill::sim::network::Latency>) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::latency(a0, a1) }
fn f219<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: impl Into<rumormill::sim::network::Latency>) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::client_latency(a0, a1) }
fn f220<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: f64) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::loss(a0, a1) }
fn f221<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: f64) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::duplicate(a0, a1) }
fn f222<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: rumormill::sim::network::LinkChange) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::links(a0, a1) }
fn f223<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: rumormill::topology::Topology) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::topology(a0, a1) }
fn f224<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: rumormill::time::Span) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::timeout(a0, a1) }
fn f225<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: &<N as rumormill::node::Node>::Config) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::config(a0, a1) }
fn f226<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: f64, a2: rumormill::time::Span) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::load(a0, a1, a2) }
fn f227<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: rumormill::time::Span) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::warmup(a0, a1) }
fn f228<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: rumormill::sim::fault::Nemesis) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::nemesis(a0, a1) }
fn f229<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: &str) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::protocol_name(a0, a1) }
fn f230<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>) -> rumormill::cluster::Cluster<N> { <rumormill::cluster::Builder<N>>::start(a0) }
fn f231(a0: &rumormill::report::Told) -> rumormill::workload::Verdict { <rumormill::report::Told>::word(a0) }
fn f232(a0: &mut rumormill::sweep::folder::Folder, a1: &rumormill::sweep::manifest::Manifest) -> Result<std::path::PathBuf, rumormill::sweep::folder::FolderError> { <rumormill::sweep::folder::Folder>::begin_again(a0, a1) }
fn f233(a0: &mut rumormill::sweep::folder::Folder) -> Result<(), rumormill::sweep::folder::FolderError> { <rumormill::sweep::folder::Folder>::add_this_engine(a0) }
fn f234(a0: impl Into<Vec<u8>>) -> rumormill::library::Packet { <rumormill::library::Packet>::new(a0) }
fn f235(a0: rumormill::library::Packet, a1: impl Into<String>) -> rumormill::library::Packet { <rumormill::library::Packet>::with_text(a0, a1) }
fn f236(a0: rumormill::library::Packet, a1: impl IntoIterator<Item = rumormill::Value>) -> rumormill::library::Packet { <rumormill::library::Packet>::with_values(a0, a1) }
fn f237<'own>(a0: &'own rumormill::library::Packet) -> &'own [u8] { <rumormill::library::Packet>::bytes(a0) }
fn f238<'own>(a0: &'own rumormill::library::Packet) -> &'own str { <rumormill::library::Packet>::text(a0) }
fn f239<'a>(a0: &'a rumormill::id::Members) -> rumormill::workload::Facts<'a> { <rumormill::workload::Facts<'a>>::new(a0) }
fn f240<'a>(a0: &rumormill::workload::Facts<'a>) -> Vec<rumormill::workload::FaultPeriod> { <rumormill::workload::Facts<'a>>::faults(a0) }
fn f241<'a>(a0: &rumormill::workload::Facts<'a>) -> Vec<(rumormill::NodeId, rumormill::time::Time)> { <rumormill::workload::Facts<'a>>::gone(a0) }
fn f242<'a>(a0: &rumormill::workload::Facts<'a>) -> rumormill::id::Members { <rumormill::workload::Facts<'a>>::survivors(a0) }
fn f243<'a>(a0: &rumormill::workload::Facts<'a>, a1: rumormill::NodeId, a2: rumormill::time::Time) -> bool { <rumormill::workload::Facts<'a>>::in_grace(a0, a1, a2) }
fn f244(a0: ()) -> impl rumormill::workload::FaultLog { a0 }
fn f245<E: Clone>(a0: Vec<(rumormill::time::Time, rumormill::NodeId, E)>) -> impl rumormill::workload::Witness<E> { a0 }
fn f246<N>(a0: rumormill::cluster::Builder<N>) -> impl std::fmt::Debug { a0 }
fn f247<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Cluster<N>) -> impl std::fmt::Debug { a0 }
fn f248(a0: rumormill::cluster::ConditionNotMet) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f249<'a, M: Clone>(a0: rumormill::cluster::InFlight<'a, M>) -> impl Clone { a0 }
fn f250<'a, M: Copy>(a0: rumormill::cluster::InFlight<'a, M>) -> impl Copy { a0 }
fn f251<'a, M: Eq>(a0: rumormill::cluster::InFlight<'a, M>) -> impl Eq { a0 }
fn f252<'a, M: PartialEq>(a0: rumormill::cluster::InFlight<'a, M>) -> impl PartialEq { a0 }
fn f253<'a, M: std::fmt::Debug>(a0: rumormill::cluster::InFlight<'a, M>) -> impl std::fmt::Debug { a0 }
fn f254(a0: rumormill::cluster::Sent) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f255(a0: rumormill::id::NodeSet) -> impl From<&'static rumormill::workload::membership::Listed> { a0 }
fn f256<M: Clone>(a0: rumormill::library::Arrival<M>) -> impl Clone { a0 }
fn f257<M: Eq>(a0: rumormill::library::Arrival<M>) -> impl Eq { a0 }
fn f258<M: PartialEq>(a0: rumormill::library::Arrival<M>) -> impl PartialEq { a0 }
fn f259<M: std::fmt::Debug>(a0: rumormill::library::Arrival<M>) -> impl std::fmt::Debug { a0 }
fn f260<M: Clone>(a0: rumormill::library::Connections<M>) -> impl Clone { a0 }
fn f261<M: std::fmt::Debug>(a0: rumormill::library::Connections<M>) -> impl std::fmt::Debug { a0 }
fn f262<'de, M>(a0: rumormill::library::Frame<M>) -> impl serde::de::Deserialize<'de> where M: serde::de::Deserialize<'de> { a0 }
fn f263<M>(a0: rumormill::library::Frame<M>) -> impl serde::ser::Serialize where M: serde::ser::Serialize { a0 }
fn f264<M: Clone>(a0: rumormill::library::Frame<M>) -> impl Clone { a0 }
fn f265<M: Eq>(a0: rumormill::library::Frame<M>) -> impl Eq { a0 }
fn f266<M: PartialEq>(a0: rumormill::library::Frame<M>) -> impl PartialEq { a0 }
fn f267<M: std::fmt::Debug>(a0: rumormill::library::Frame<M>) -> impl std::fmt::Debug { a0 }
fn f268<M: std::hash::Hash>(a0: rumormill::library::Frame<M>) -> impl std::hash::Hash { a0 }
fn f269(a0: rumormill::library::HandlerRng) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + rumormill::rand::TryRng<Error = std::convert::Infallible> + rumormill::rand::SeedableRng<Seed = [u8; 8]> + std::fmt::Debug + std::hash::Hash { a0 }
fn f270(a0: rumormill::library::Packet) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f271<'de>(a0: rumormill::library::Packet) -> impl serde::de::Deserialize<'de> { a0 }
fn f272<T>(a0: rumormill::library::TimerMap<T>) -> impl Default { a0 }
fn f273<T: Clone>(a0: rumormill::library::TimerMap<T>) -> impl Clone { a0 }
fn f274<T: std::fmt::Debug>(a0: rumormill::library::TimerMap<T>) -> impl std::fmt::Debug { a0 }
fn f275<N>(a0: rumormill::node::Invariants<N>) -> impl Default { a0 }
fn f276<N: std::fmt::Debug>(a0: rumormill::node::Invariants<N>) -> impl std::fmt::Debug { a0 }
fn f277<N>(a0: rumormill::node::View<'_, N>) -> impl Clone + Copy + std::fmt::Debug { a0 }
fn f278(a0: rumormill::process::Unfit) -> impl std::fmt::Display { a0 }
fn f279(a0: rumormill::protocol::exchange::Step) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f280<'de>(a0: rumormill::protocol::exchange::Step) -> impl serde::de::Deserialize<'de> { a0 }
fn f281(a0: rumormill::protocol::heartbeat::Config) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f282<'de>(a0: rumormill::protocol::heartbeat::Config) -> impl serde::de::Deserialize<'de> where rumormill::protocol::heartbeat::Config: Default { a0 }
fn f283(a0: rumormill::protocol::heartbeat::Disk) -> impl Clone + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f284<'de>(a0: rumormill::protocol::heartbeat::Disk) -> impl serde::de::Deserialize<'de> { a0 }
fn f285(a0: rumormill::protocol::heartbeat::Heartbeat) -> impl Clone + Send + Sync + rumormill::node::Node<Workload = rumormill::workload::membership::Membership, Config = rumormill::protocol::heartbeat::Config, Message = rumormill::protocol::heartbeat::Message, Timer = (), Durable = rumormill::protocol::heartbeat::Disk> + std::fmt::Debug { a0 }
fn f286(a0: rumormill::protocol::heartbeat::Message) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f287<'de>(a0: rumormill::protocol::heartbeat::Message) -> impl serde::de::Deserialize<'de> { a0 }
fn f288(a0: rumormill::protocol::plumtree::Config) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f289<'de>(a0: rumormill::protocol::plumtree::Config) -> impl serde::de::Deserialize<'de> where rumormill::protocol::plumtree::Config: Default { a0 }
fn f290(a0: rumormill::protocol::plumtree::Message) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f291<'de>(a0: rumormill::protocol::plumtree::Message) -> impl serde::de::Deserialize<'de> { a0 }
fn f292(a0: rumormill::protocol::plumtree::Plumtree) -> impl Clone + Send + Sync + rumormill::node::Node<Config = rumormill::protocol::plumtree::Config, Workload = rumormill::workload::broadcast::Broadcast, Message = rumormill::protocol::plumtree::Message, Timer = rumormill::protocol::plumtree::Timer, Durable = rumormill::ValueSet> + std::fmt::Debug { a0 }
fn f293(a0: rumormill::protocol::plumtree::Timer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f294(a0: rumormill::protocol::plumtree::view::ViewMessage) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f295<'de>(a0: rumormill::protocol::plumtree::view::ViewMessage) -> impl serde::de::Deserialize<'de> { a0 }
fn f296(a0: rumormill::protocol::plumtree::view::Views) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f297<'de>(a0: rumormill::protocol::plumtree::view::Views) -> impl serde::de::Deserialize<'de> where rumormill::protocol::plumtree::view::Views: Default { a0 }
fn f298(a0: rumormill::protocol::push_pull::Config) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f299<'de>(a0: rumormill::protocol::push_pull::Config) -> impl serde::de::Deserialize<'de> where rumormill::protocol::push_pull::Config: Default { a0 }
fn f300(a0: rumormill::protocol::push_pull::Message) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f301<'de>(a0: rumormill::protocol::push_pull::Message) -> impl serde::de::Deserialize<'de> { a0 }
fn f302(a0: rumormill::protocol::push_pull::PushPull) -> impl Clone + Send + Sync + rumormill::node::Node<Config = rumormill::protocol::push_pull::Config, Workload = rumormill::workload::broadcast::Broadcast, Message = rumormill::protocol::push_pull::Message, Timer = rumormill::protocol::push_pull::Timer, Durable = rumormill::ValueSet> + std::fmt::Debug { a0 }
fn f303(a0: rumormill::protocol::push_pull::Rumour) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f304<'de>(a0: rumormill::protocol::push_pull::Rumour) -> impl serde::de::Deserialize<'de> { a0 }
fn f305(a0: rumormill::protocol::push_pull::Timer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f306(a0: rumormill::protocol::swim::Config) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f307<'de>(a0: rumormill::protocol::swim::Config) -> impl serde::de::Deserialize<'de> where rumormill::protocol::swim::Config: Default { a0 }
fn f308(a0: rumormill::protocol::swim::Disk) -> impl Clone + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f309<'de>(a0: rumormill::protocol::swim::Disk) -> impl serde::de::Deserialize<'de> { a0 }
fn f310(a0: rumormill::protocol::swim::Message) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f311<'de>(a0: rumormill::protocol::swim::Message) -> impl serde::de::Deserialize<'de> { a0 }
fn f312(a0: rumormill::protocol::swim::News) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f313<'de>(a0: rumormill::protocol::swim::News) -> impl serde::de::Deserialize<'de> { a0 }
fn f314(a0: rumormill::protocol::swim::Status) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f315<'de>(a0: rumormill::protocol::swim::Status) -> impl serde::de::Deserialize<'de> { a0 }
fn f316(a0: rumormill::protocol::swim::Swim) -> impl Clone + Send + Sync + rumormill::node::Node<Workload = rumormill::workload::membership::Membership, Config = rumormill::protocol::swim::Config, Message = rumormill::protocol::swim::Message, Timer = rumormill::protocol::swim::Timer, Durable = rumormill::protocol::swim::Disk> + std::fmt::Debug { a0 }
fn f317(a0: rumormill::protocol::swim::Timer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f318(a0: rumormill::run::NotCopied) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f319(a0: rumormill::sim::Cause) -> impl serde::ser::Serialize { a0 }
fn f320(a0: rumormill::sim::Pace) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f321(a0: rumormill::sim::fault::Busy) -> impl Clone + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f322<'de>(a0: rumormill::sim::fault::Busy) -> impl serde::de::Deserialize<'de> { a0 }
fn f323(a0: rumormill::sim::fault::Churn) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f324<'de>(a0: rumormill::sim::fault::Churn) -> impl serde::de::Deserialize<'de> where rumormill::sim::fault::Churn: Default { a0 }
fn f325(a0: rumormill::sim::network::Latency) -> impl From<rumormill::time::Span> { a0 }
fn f326<T: Clone>(a0: rumormill::sim::queue::Queue<T>) -> impl Clone { a0 }
fn f327(a0: rumormill::sim::regions::RegionLinks) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f328(a0: rumormill::time::Span) -> impl From<std::time::Duration> { a0 }
fn f329(a0: rumormill::watch::recording::LastRead) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f330(a0: rumormill::watch::recording::Observations) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f331(a0: rumormill::workload::FaultPeriod) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f332(a0: rumormill::workload::membership::Config) -> impl AsRef<rumormill::workload::load::Load> + Clone + Default + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f333<'de>(a0: rumormill::workload::membership::Config) -> impl serde::de::Deserialize<'de> { a0 }
fn f334(a0: rumormill::workload::membership::Event) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f335<'de>(a0: rumormill::workload::membership::Event) -> impl serde::de::Deserialize<'de> { a0 }
fn f336(a0: rumormill::workload::membership::Figures) -> impl Clone + Default + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f337(a0: rumormill::workload::membership::Listed) -> impl Clone + Default + Eq + FromIterator<rumormill::NodeId> + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f338<'de>(a0: rumormill::workload::membership::Listed) -> impl serde::de::Deserialize<'de> { a0 }
fn f339(a0: rumormill::workload::membership::Log) -> impl Clone + Default + Send + Sync + rumormill::workload::Witness<rumormill::workload::membership::Event> + std::fmt::Debug { a0 }
fn f340(a0: rumormill::workload::membership::Membership) -> impl Clone + Copy + Send + Sync + rumormill::node::Interface<Request = rumormill::workload::membership::Request, Response = rumormill::workload::membership::Response, Event = rumormill::workload::membership::Event> + rumormill::workload::Workload<Config = rumormill::workload::membership::Config, Witness = rumormill::workload::membership::Log, Figures = rumormill::workload::membership::Figures> + std::fmt::Debug { a0 }
fn f341(a0: rumormill::workload::membership::Request) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f342<'de>(a0: rumormill::workload::membership::Request) -> impl serde::de::Deserialize<'de> { a0 }
fn f343(a0: rumormill::workload::membership::Response) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f344<'de>(a0: rumormill::workload::membership::Response) -> impl serde::de::Deserialize<'de> { a0 }
fn f345(a0: rumormill::workload::time_to_all::Basis) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f346(a0: rumormill::workload::time_to_all::Idle) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f347(a0: std::time::Duration) -> impl From<rumormill::time::Span> { a0 }
use rumormill::node::library as _;
fn f348<M>(a0: &mut rumormill::node::library::Arrival<M>) { let _: &mut rumormill::library::Arrival<M> = a0; }
fn f349<M>(a0: &mut rumormill::node::library::Connections<M>) { let _: &mut rumormill::library::Connections<M> = a0; }
fn f350<M>(a0: &mut rumormill::node::library::Frame<M>) { let _: &mut rumormill::library::Frame<M> = a0; }
fn f351(a0: &mut rumormill::node::library::HandlerRng) { let _: &mut rumormill::library::HandlerRng = a0; }
fn f352(a0: &mut rumormill::node::library::Packet) { let _: &mut rumormill::library::Packet = a0; }
fn f353<T>(a0: &mut rumormill::node::library::TimerMap<T>) { let _: &mut rumormill::library::TimerMap<T> = a0; }
use rumormill::node::solo as _;
fn f354<N: rumormill::node::Node>(a0: &mut rumormill::node::solo::Solo<N>) { let _: &mut rumormill::solo::Solo<N> = a0; }
use rumormill::run::cluster as _;
fn f355<N>(a0: &mut rumormill::run::cluster::Builder<N>) { let _: &mut rumormill::cluster::Builder<N> = a0; }
fn f356<'a, M>(a0: &mut rumormill::run::cluster::InFlight<'a, M>) { let _: &mut rumormill::cluster::InFlight<'a, M> = a0; }
use rumormill::run::cluster::ms as _;
use rumormill::run::cluster::secs as _;
fn f357<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::run::cluster::Cluster<N>) { let _: &mut rumormill::cluster::Cluster<N> = a0; }
fn f358(a0: &mut rumormill::run::cluster::Sent) { let _: &mut rumormill::cluster::Sent = a0; }
fn f359(a0: &mut rumormill::run::cluster::ConditionNotMet) { let _: &mut rumormill::cluster::ConditionNotMet = a0; }
fn f360(a0: &mut rumormill::explore::SearchOrder) { let _: &mut rumormill::explore::First = a0; }
use rumormill::run::strategy as _;
fn f361(a0: &mut rumormill::run::strategy::Storms) { let _: &mut rumormill::strategy::Storms = a0; }
use rumormill::run::strategy::storms as _;
fn f362(a0: &mut rumormill::run::strategy::Storm) { let _: &mut rumormill::strategy::Storm = a0; }
