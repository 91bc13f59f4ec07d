//! Uses every public item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0(a0: &mut rumormill::cluster::Bandwidth) { let _: &mut Option<rumormill::cluster::BitRate> = &mut a0.node; }
fn f1(a0: &mut rumormill::cluster::Bandwidth) { let _: &mut Option<rumormill::cluster::BitRate> = &mut a0.between_regions; }
fn f2(a0: &mut rumormill::cluster::Bandwidth) { let _: &mut rumormill::time::Span = &mut a0.queue; }
fn f3(a0: &mut rumormill::cluster::Bandwidth) { let _: &mut bool = &mut a0.share; }
fn f4(a0: rumormill::cluster::Bandwidth) -> rumormill::cluster::Bandwidth { rumormill::cluster::Bandwidth { ..a0 } }
fn f5(a0: &mut rumormill::cluster::DiskFault) { let _: &mut rumormill::id::NodeSet = &mut a0.nodes; }
fn f6(a0: &mut rumormill::cluster::DiskFault) { let _: &mut Option<rumormill::sim::network::Latency> = &mut a0.sync; }
fn f7(a0: &mut rumormill::cluster::DiskFault) { let _: &mut bool = &mut a0.fails; }
fn f8(a0: rumormill::cluster::DiskFault) -> rumormill::cluster::DiskFault { rumormill::cluster::DiskFault { ..a0 } }
fn f9<T>(a0: T) -> rumormill::cluster::Distribution<T> { rumormill::cluster::Distribution::Constant(a0) }
fn f10<T>(a0: &mut rumormill::cluster::Distribution<T>) { if let rumormill::cluster::Distribution::Uniform { min, max, .. } = a0 { let _: &mut T = min; let _: &mut T = max; } }
fn f11<T>(a0: &mut rumormill::cluster::Distribution<T>) { if let rumormill::cluster::Distribution::Exponential { mean, .. } = a0 { let _: &mut T = mean; } }
fn f12<T>(a0: &mut rumormill::cluster::Distribution<T>) { if let rumormill::cluster::Distribution::Lognormal { median, sigma, .. } = a0 { let _: &mut T = median; let _: &mut f64 = sigma; } }
fn f13(a0: &mut rumormill::cluster::NodeGroup) { let _: &mut Option<rumormill::sim::fault::Group> = &mut a0.nodes; }
fn f14(a0: &mut rumormill::cluster::NodeGroup) { let _: &mut Option<rumormill::ratio::Chance> = &mut a0.share; }
fn f15(a0: &mut rumormill::cluster::NodeGroup) { let _: &mut Option<rumormill::cluster::BitRate> = &mut a0.up; }
fn f16(a0: &mut rumormill::cluster::NodeGroup) { let _: &mut Option<rumormill::cluster::BitRate> = &mut a0.down; }
fn f17(a0: &mut rumormill::cluster::NodeGroup) { let _: &mut Option<u32> = &mut a0.clients; }
fn f18(a0: rumormill::cluster::NodeGroup) -> rumormill::cluster::NodeGroup { rumormill::cluster::NodeGroup { ..a0 } }
fn f19() -> rumormill::cluster::TopologySeed { rumormill::cluster::TopologySeed::Run }
fn f20(a0: u64) -> rumormill::cluster::TopologySeed { rumormill::cluster::TopologySeed::Fixed(a0) }
fn f21(a0: &str) -> String { rumormill::cluster::kebab(a0) }
fn f22(a0: rumormill::topology::Topology, a1: &rumormill::epidemic::Setting, a2: u64, a3: u64, a4: usize, a5: &std::sync::atomic::AtomicBool, a6: impl FnMut(u64)) -> Result<rumormill::epidemic::monte_carlo::Trials, rumormill::epidemic::monte_carlo::Refusal> { rumormill::epidemic::monte_carlo::trials_on_links(a0, a1, a2, a3, a4, a5, a6) }
const _: &str = rumormill::explore::KINDS;
fn f23(a0: &mut rumormill::hash::DualHasher) { let _: &mut rumormill::hash::Words<(u64, u64)> = a0; }
fn f24<Own: rumormill::hash::HashState>(a0: Own) -> impl Sized { a0 }
fn f25<Own: rumormill::hash::HashState>(a0: &mut Own, a1: u64) { <Own as rumormill::hash::HashState>::absorb(a0, a1) }
fn f26<Own: rumormill::hash::HashState>(a0: &Own) -> u64 { <Own as rumormill::hash::HashState>::finalize(a0) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::hash::HashState for Own<Any> {
        fn absorb(self: &mut Self, _: u64) { loop {} }
        fn finalize(self: &Self) -> u64 { loop {} }
    }
};
fn f27<K, V>(a0: &mut rumormill::hash::IndexMap<K, V>) { let _: &mut indexmap::map::IndexMap<K, V, rumormill::hash::BuildWordHasher> = a0; }
fn f28<T>(a0: &mut rumormill::hash::IndexSet<T>) { let _: &mut indexmap::set::IndexSet<T, rumormill::hash::BuildWordHasher> = a0; }
fn f29<T: serde::ser::Serialize + ?Sized, C: rumormill::hash::HashState>(a0: &T, a1: &mut rumormill::hash::Words<C>) { rumormill::hash::absorb::<T, C>(a0, a1) }
const fn f30(a0: u64) -> u64 { rumormill::hash::fold(a0) }
const fn f31(a0: u64) -> u64 { rumormill::hash::mix(a0) }
fn f32<T: serde::ser::Serialize + ?Sized>(a0: &T) -> u64 { rumormill::hash::stable_hash::<T>(a0) }
fn f33(a0: &[rumormill::NodeId]) -> String { rumormill::id::abbreviate_nodes(a0) }
fn f34<'de, D: serde::de::Deserializer<'de>>(a0: D) -> Result<rumormill::NodeId, D::Error> { rumormill::id::by_name::deserialize::<D>(a0) }
fn f35<S: serde::ser::Serializer>(a0: &rumormill::NodeId, a1: S) -> Result<<S as serde::ser::Serializer>::Ok, <S as serde::ser::Serializer>::Error> { rumormill::id::by_name::serialize::<S>(a0, a1) }
fn f36<T: std::hash::Hash + ?Sized>(a0: &T) -> Option<rumormill::NodeId> { rumormill::id::max_node_id::<T>(a0) }
fn f37(a0: &mut schemars::generate::SchemaGenerator) -> schemars::Schema { rumormill::id::schema_with_rest(a0) }
fn f38<N, Own: rumormill::node::ClusterState<N>>(a0: Own) -> impl Sized { a0 }
fn f39<N, Own: rumormill::node::ClusterState<N>>(a0: &Own) -> rumormill::time::Time { <Own as rumormill::node::ClusterState<N>>::time(a0) }
fn f40<'own, N, Own: rumormill::node::ClusterState<N>>(a0: &'own Own) -> &'own rumormill::id::Members { <Own as rumormill::node::ClusterState<N>>::members(a0) }
fn f41<'own, N, Own: rumormill::node::ClusterState<N>>(a0: &'own Own, a1: rumormill::NodeId) -> Option<&'own N> { <Own as rumormill::node::ClusterState<N>>::running(a0, a1) }
const _: () = {
    struct Own<N>(std::marker::PhantomData<fn(N)>);
    impl<N: 'static> rumormill::node::ClusterState<N> for Own<N> {
        fn time(self: &Self) -> rumormill::time::Time { loop {} }
        fn members(self: &Self) -> &rumormill::id::Members { loop {} }
        fn running(self: &Self, _: rumormill::NodeId) -> Option<&N> { loop {} }
    }
};
fn f42() -> rumormill::node::Durability { rumormill::node::Durability::AtOnce }
fn f43() -> rumormill::node::Durability { rumormill::node::Durability::OnSync }
fn f44() -> rumormill::node::Durability { rumormill::node::Durability::FilesOnSync }
fn f45<'a>(a0: u64) -> rumormill::node::EarlierInputs<'a> { rumormill::node::EarlierInputs::Known(a0) }
fn f46<'a>(a0: &'a mut rumormill::rng::Tally) -> rumormill::node::EarlierInputs<'a> { rumormill::node::EarlierInputs::Lazy(a0) }
fn f47<'a>(a0: &mut rumormill::node::HandlerEnv<'a>) { let _: &mut rumormill::NodeId = &mut a0.me; }
fn f48<'a>(a0: &mut rumormill::node::HandlerEnv<'a>) { let _: &mut rumormill::time::Time = &mut a0.host_time; }
fn f49<'a>(a0: &mut rumormill::node::HandlerEnv<'a>) { let _: &mut rumormill::time::Time = &mut a0.now; }
fn f50<'a>(a0: &mut rumormill::node::HandlerEnv<'a>) { let _: &mut &'a rumormill::id::Members = &mut a0.members; }
fn f51<'a>(a0: &mut rumormill::node::HandlerEnv<'a>) { let _: &mut &'a rumormill::topology::Layout = &mut a0.adjacency; }
fn f52<'a>(a0: &mut rumormill::node::HandlerEnv<'a>) { let _: &mut &'a rumormill::value::ValueSizes = &mut a0.value_sizes; }
fn f53<'a>(a0: &mut rumormill::node::HandlerEnv<'a>) { let _: &mut rumormill::node::RngScope<'a> = &mut a0.rng; }
fn f54<Own: rumormill::node::Node>() -> rumormill::node::Durability { <Own as rumormill::node::Node>::DURABILITY }
fn f55<Own: rumormill::node::Node>(a0: &Own) -> <Own as rumormill::node::Node>::Durable { <Own as rumormill::node::Node>::to_durable(a0) }
const _: () = {
    struct Own<Workload, Config, Message, Timer, Durable>(std::marker::PhantomData<fn(Workload, Config, Message, Timer, Durable)>);
    impl<Workload: rumormill::node::Interface + 'static, Config: rumormill::node::Data + 'static, Message: rumormill::node::Data + 'static, Timer: Copy + Eq + std::hash::Hash + std::fmt::Debug + 'static, Durable: rumormill::node::Data + Default + 'static> rumormill::node::Node for Own<Workload, Config, Message, Timer, Durable> {
        type Workload = Workload;
        type Config = Config;
        type Message = Message;
        type Timer = Timer;
        type Durable = Durable;
        fn start(_: &<Self as rumormill::node::Node>::Config, _: <Self as rumormill::node::Node>::Durable, _: &mut rumormill::node::Context<'_, Self>) -> Self { loop {} }
        fn on_request(self: &mut Self, _: rumormill::node::RequestOf<Self>, _: rumormill::node::Call, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_message(self: &mut Self, _: rumormill::NodeId, _: <Self as rumormill::node::Node>::Message, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_timer(self: &mut Self, _: <Self as rumormill::node::Node>::Timer, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
    }
};
const _: () = {
    struct Own<Workload, Config, Message, Timer, Durable>(std::marker::PhantomData<fn(Workload, Config, Message, Timer, Durable)>);
    impl<Workload: rumormill::node::Interface + 'static, Config: rumormill::node::Data + 'static, Message: rumormill::node::Data + 'static, Timer: Copy + Eq + std::hash::Hash + std::fmt::Debug + 'static, Durable: rumormill::node::Data + Default + 'static> rumormill::node::Node for Own<Workload, Config, Message, Timer, Durable> {
        const ABOUT: &'static str = panic!();
        type Workload = Workload;
        type Config = Config;
        type Message = Message;
        type Timer = Timer;
        type Durable = Durable;
        const DURABILITY: rumormill::node::Durability = panic!();
        fn start(_: &<Self as rumormill::node::Node>::Config, _: <Self as rumormill::node::Node>::Durable, _: &mut rumormill::node::Context<'_, Self>) -> Self { loop {} }
        fn on_request(self: &mut Self, _: rumormill::node::RequestOf<Self>, _: rumormill::node::Call, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_message(self: &mut Self, _: rumormill::NodeId, _: <Self as rumormill::node::Node>::Message, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_timer(self: &mut Self, _: <Self as rumormill::node::Node>::Timer, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_topology(self: &mut Self, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_answer(self: &mut Self, _: u64, _: Result<rumormill::service::Answer, rumormill::node::Rejection>, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn durable(self: &Self) -> &<Self as rumormill::node::Node>::Durable { loop {} }
        fn to_durable(self: &Self) -> <Self as rumormill::node::Node>::Durable { loop {} }
        fn snapshot(self: &Self) -> Option<Self> { loop {} }
        fn invariants() -> rumormill::node::Invariants<Self> { loop {} }
        fn is_tick(_: &<Self as rumormill::node::Node>::Timer) -> bool { loop {} }
    }
};
fn f56<N: rumormill::node::Node>(a0: &mut rumormill::node::Outbox<N>) { let _: &mut Vec<rumormill::node::QueuedEffect<N>> = &mut a0.effects; }
fn f57<N: rumormill::node::Node>(a0: &mut rumormill::node::Outbox<N>) { let _: &mut Vec<rumormill::NodeId> = &mut a0.receivers; }
fn f58<N: rumormill::node::Node>(a0: u32, a1: <N as rumormill::node::Node>::Message) -> rumormill::node::QueuedEffect<N> { rumormill::node::QueuedEffect::SendToMany(a0, a1) }
fn f59<N: rumormill::node::Node>(a0: rumormill::node::EventOf<N>) -> rumormill::node::QueuedEffect<N> { rumormill::node::QueuedEffect::Emit(a0) }
fn f60<N: rumormill::node::Node>(a0: Option<rumormill::node::EffectOf<N>>) -> rumormill::node::QueuedEffect<N> { rumormill::node::QueuedEffect::Effect(a0) }
fn f61<'a>(a0: &mut rumormill::node::RngScope<'a>) { let _: &mut &'a rumormill::rng::DomainKeys = &mut a0.run; }
fn f62<'a>(a0: &mut rumormill::node::RngScope<'a>) { let _: &mut u32 = &mut a0.incarnation; }
fn f63<'a>(a0: &mut rumormill::node::RngScope<'a>) { let _: &mut rumormill::node::Source = &mut a0.source; }
fn f64<'a>(a0: &mut rumormill::node::RngScope<'a>) { let _: &mut rumormill::node::EarlierInputs<'a> = &mut a0.earlier; }
fn f65() -> rumormill::node::Source { rumormill::node::Source::Start }
fn f66() -> rumormill::node::Source { rumormill::node::Source::Topology }
fn f67(a0: rumormill::NodeId) -> rumormill::node::Source { rumormill::node::Source::Peer(a0) }
fn f68(a0: rumormill::id::ClientId) -> rumormill::node::Source { rumormill::node::Source::Client(a0) }
fn f69(a0: rumormill::service::Service) -> rumormill::node::Source { rumormill::node::Source::Service(a0) }
fn f70(a0: u64) -> rumormill::node::Source { rumormill::node::Source::Timer(a0) }
fn f71<N: rumormill::node::Node>(a0: &mut N, a1: &<N as rumormill::node::Node>::Config, a2: rumormill::node::InputOf<N>, a3: rumormill::node::HandlerEnv<'_>, a4: &mut rumormill::node::Outbox<N>) { rumormill::node::dispatch::<N>(a0, a1, a2, a3, a4) }
fn f72<N: rumormill::node::Node>(a0: &<N as rumormill::node::Node>::Config, a1: <N as rumormill::node::Node>::Durable, a2: rumormill::node::HandlerEnv<'_>, a3: &mut rumormill::node::Outbox<N>) -> N { rumormill::node::start::<N>(a0, a1, a2, a3) }
fn f73<'a>(a0: &mut rumormill::picture::compare::Compared<'a>) { let _: &mut &'a str = &mut a0.repeat; }
fn f74<'a>(a0: &mut rumormill::picture::run::About<'a>) { let _: &mut Option<u64> = &mut a0.topology_seed; }
fn f75(a0: &mut rumormill::process::Body) { let _: &mut String = &mut a0.text; }
fn f76(a0: &mut rumormill::process::Body) { let _: &mut Option<String> = &mut a0.sender; }
fn f77(a0: &mut rumormill::process::Body) { let _: &mut Option<u32> = &mut a0.line_length; }
fn f78<Own: rumormill::process::Judge>(a0: &Own, a1: &rumormill::scenario::Scenario) -> Vec<rumormill::ByteSize> { <Own as rumormill::process::Judge>::value_sizes(a0, a1) }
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
    }
};
fn f79(a0: u32) -> Option<std::process::Command> { rumormill::process::command_of_process(a0) }
fn f80(a0: &mut rumormill::protocol::CompiledProtocol) { let _: &mut &'static dyn rumormill::run::Protocol = &mut a0.protocol; }
fn f81(a0: &mut rumormill::protocol::CompiledProtocol) { let _: &mut fn(&mut schemars::generate::SchemaGenerator) -> rumormill::protocol::SettingsSchemas = &mut a0.schemas; }
fn f82(a0: &mut rumormill::protocol::CompiledProtocol) { let _: &mut fn(&rumormill::scenario::document::Document, u64) -> Result<rumormill::stdio::Stdio, rumormill::scenario::document::Misfit> = &mut a0.serve; }
fn f83(a0: &mut rumormill::protocol::SettingsSchemas) { let _: &mut schemars::Schema = &mut a0.protocol; }
fn f84(a0: &mut rumormill::protocol::SettingsSchemas) { let _: &mut schemars::Schema = &mut a0.workload; }
fn f85(a0: &str) -> rumormill::protocol::CompiledProtocol { rumormill::protocol::built_in(a0) }
fn f86<N: rumormill::node::Node<Workload: rumormill::workload::Workload, Config: schemars::JsonSchema>>() -> rumormill::protocol::CompiledProtocol { rumormill::protocol::compile::<N>() }
fn f87(a0: &mut rumormill::protocol::gossipsub::Config) { let _: &mut u32 = &mut a0.d; }
fn f88(a0: &mut rumormill::protocol::gossipsub::Config) { let _: &mut u32 = &mut a0.d_low; }
fn f89(a0: &mut rumormill::protocol::gossipsub::Config) { let _: &mut u32 = &mut a0.d_high; }
fn f90(a0: &mut rumormill::protocol::gossipsub::Config) { let _: &mut u32 = &mut a0.d_lazy; }
fn f91(a0: &mut rumormill::protocol::gossipsub::Config) { let _: &mut rumormill::ratio::Chance = &mut a0.gossip_factor; }
fn f92(a0: &mut rumormill::protocol::gossipsub::Config) { let _: &mut rumormill::time::Span = &mut a0.heartbeat; }
fn f93(a0: &mut rumormill::protocol::gossipsub::Config) { let _: &mut u32 = &mut a0.windows; }
fn f94(a0: &mut rumormill::protocol::gossipsub::Config) { let _: &mut u32 = &mut a0.gossip_windows; }
fn f95(a0: &mut rumormill::protocol::gossipsub::Config) { let _: &mut rumormill::time::Span = &mut a0.prune_backoff; }
fn f96(a0: &mut rumormill::protocol::gossipsub::Config) { let _: &mut Option<rumormill::ByteSize> = &mut a0.idontwant; }
fn f97(a0: &mut rumormill::protocol::gossipsub::Config) { let _: &mut bool = &mut a0.flood_publish; }
fn f98(a0: &mut rumormill::protocol::gossipsub::Config) { let _: &mut rumormill::time::Span = &mut a0.validation; }
fn f99(a0: &mut rumormill::protocol::gossipsub::Config) { let _: &mut Option<rumormill::time::Span> = &mut a0.alive; }
fn f100(a0: &mut rumormill::protocol::gossipsub::Config) { let _: &mut Option<rumormill::time::Span> = &mut a0.anti_entropy; }
fn f101(a0: rumormill::protocol::gossipsub::Config) -> rumormill::protocol::gossipsub::Config { rumormill::protocol::gossipsub::Config { ..a0 } }
fn f102(a0: &mut rumormill::protocol::gossipsub::Message) { if let rumormill::protocol::gossipsub::Message::Publish { message, hops, .. } = a0 { let _: &mut rumormill::Value = message; let _: &mut u32 = hops; } }
fn f103(a0: &mut rumormill::protocol::gossipsub::Message) { if let rumormill::protocol::gossipsub::Message::Answer { message, hops, .. } = a0 { let _: &mut rumormill::Value = message; let _: &mut u32 = hops; } }
fn f104() -> rumormill::protocol::gossipsub::Message { rumormill::protocol::gossipsub::Message::Graft }
fn f105() -> rumormill::protocol::gossipsub::Message { rumormill::protocol::gossipsub::Message::Prune }
fn f106(a0: &mut rumormill::protocol::gossipsub::Message) { if let rumormill::protocol::gossipsub::Message::IHave { ids, .. } = a0 { let _: &mut Vec<u64> = ids; } }
fn f107(a0: &mut rumormill::protocol::gossipsub::Message) { if let rumormill::protocol::gossipsub::Message::IWant { ids, .. } = a0 { let _: &mut Vec<u64> = ids; } }
fn f108(a0: &mut rumormill::protocol::gossipsub::Message) { if let rumormill::protocol::gossipsub::Message::IDontWant { id, .. } = a0 { let _: &mut u64 = id; } }
fn f109() -> rumormill::protocol::gossipsub::Message { rumormill::protocol::gossipsub::Message::Alive }
fn f110(a0: &mut rumormill::protocol::gossipsub::Message) { if let rumormill::protocol::gossipsub::Message::Compare { step, .. } = a0 { let _: &mut rumormill::protocol::exchange::Step = step; } }
fn f111() -> rumormill::protocol::gossipsub::Timer { rumormill::protocol::gossipsub::Timer::Heartbeat }
fn f112(a0: u64) -> rumormill::protocol::gossipsub::Timer { rumormill::protocol::gossipsub::Timer::Validated(a0) }
fn f113() -> rumormill::protocol::gossipsub::Timer { rumormill::protocol::gossipsub::Timer::AntiEntropy }
fn f114(a0: &mut rumormill::protocol::heartbeat::Config) { let _: &mut rumormill::protocol::heartbeat::IntervalModel = &mut a0.phi_for; }
fn f115() -> rumormill::protocol::heartbeat::IntervalModel { rumormill::protocol::heartbeat::IntervalModel::Normal }
fn f116() -> rumormill::protocol::heartbeat::IntervalModel { rumormill::protocol::heartbeat::IntervalModel::Exponential }
fn f117(a0: &mut rumormill::report::Told) { let _: &mut String = &mut a0.sentence; }
fn f118() -> rumormill::rng::MayRepeat { rumormill::rng::MayRepeat::No }
fn f119() -> rumormill::rng::MayRepeat { rumormill::rng::MayRepeat::Possibly }
fn f120<'a, N: rumormill::node::Node, W>(a0: &mut rumormill::run::FinishedRun<'a, N, W>) { let _: &mut rumormill::sim::Sim<'a, N, W> = &mut a0.sim; }
fn f121<'a, N: rumormill::node::Node, W>(a0: &mut rumormill::run::FinishedRun<'a, N, W>) { let _: &mut Option<rumormill::workload::Problem> = &mut a0.problem; }
fn f122<'a, N: rumormill::node::Node, W>(a0: &mut rumormill::run::FinishedRun<'a, N, W>) { let _: &mut Vec<(&'static str, bool)> = &mut a0.reached; }
const _: usize = rumormill::run::MAX_TRACED_VALUES;
fn f123(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::sim::DiskCounters = &mut a0.disk; }
fn f124<T>(a0: impl FnOnce() -> T) -> std::thread::Result<T> { rumormill::run::catch_node_panic::<T>(a0) }
fn f125<'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: rumormill::sim::Sim<'a, N, W>, a1: u64, a2: Option<&'a mut dyn rumormill::sim::Onlooker>, a3: Option<&'_ mut dyn FnMut(rumormill::time::Time, &rumormill::sim::Counters) -> Option<rumormill::workload::Problem>>) -> rumormill::run::FinishedRun<'a, N, W> { rumormill::run::run_or_abort::<N, W>(a0, a1, a2, a3) }
fn f126<W: rumormill::workload::Workload>(a0: &<W as rumormill::workload::Workload>::Config, a1: &[rumormill::workload::EntryOf<W>], a2: &<W as rumormill::workload::Workload>::Witness, a3: &rumormill::workload::Facts<'_>, a4: rumormill::sim::Counters, a5: Option<&[&str]>) -> rumormill::run::Summary { rumormill::run::summarize::<W>(a0, a1, a2, a3, a4, a5) }
fn f127(a0: &mut rumormill::scenario::Scenario) { let _: &mut Option<rumormill::scenario::regions::Regions> = &mut a0.regions; }
fn f128(a0: &mut rumormill::scenario::Scenario) { let _: &mut Vec<rumormill::cluster::NodeGroup> = &mut a0.groups; }
fn f129(a0: &mut rumormill::scenario::Scenario) { let _: &mut Option<rumormill::cluster::TopologySeed> = &mut a0.topology_seed; }
fn f130(a0: &mut rumormill::scenario::Scenario) { let _: &mut Option<rumormill::scenario::links::Links> = &mut a0.edges; }
fn f131(a0: &mut rumormill::scenario::Scenario) { let _: &mut rumormill::sim::DiskConfig = &mut a0.disk; }
fn f132<Q>(a0: &mut rumormill::scenario::draw::ClientSchedule<Q>) { let _: &mut Vec<rumormill::workload::Operation<Q>> = &mut a0.operations; }
fn f133<Q>(a0: &mut rumormill::scenario::draw::ClientSchedule<Q>) { let _: &mut rumormill::sim::WhenBusy = &mut a0.when_busy; }
fn f134<Q>(a0: &mut rumormill::scenario::draw::ClientSchedule<Q>) { let _: &mut rumormill::time::Time = &mut a0.storm_end; }
fn f135<Q: rumormill::node::Data>(a0: &[rumormill::workload::Operation<Q>]) -> Vec<rumormill::scenario::ExplicitOperation> { rumormill::scenario::draw::explicit_operations::<Q>(a0) }
fn f136(a0: &str, a1: u32) -> Result<rumormill::scenario::links::Links, (usize, String)> { rumormill::scenario::links::parse_csv(a0, a1) }
fn f137(a0: &str, a1: rumormill::time::Span) -> rumormill::time::Span { rumormill::scenario::maelstrom_timeout(a0, a1) }
fn f138(a0: &mut rumormill::scenario::regions::RegionPair) { let _: &mut [String; 2] = &mut a0.regions; }
fn f139(a0: &mut rumormill::scenario::regions::RegionPair) { let _: &mut Option<rumormill::time::Span> = &mut a0.round_trip; }
fn f140(a0: &mut rumormill::scenario::regions::RegionPair) { let _: &mut Option<u32> = &mut a0.kilometres; }
fn f141(a0: &mut rumormill::scenario::regions::RegionPair) { let _: &mut Option<rumormill::ratio::Chance> = &mut a0.loss; }
fn f142(a0: &mut rumormill::scenario::regions::Regions) { let _: &mut std::collections::BTreeMap<String, rumormill::id::NodeSet> = &mut a0.nodes; }
fn f143(a0: &mut rumormill::scenario::regions::Regions) { let _: &mut rumormill::time::Span = &mut a0.within; }
fn f144(a0: &mut rumormill::scenario::regions::Regions) { let _: &mut rumormill::time::Span = &mut a0.between; }
fn f145(a0: &mut rumormill::scenario::regions::Regions) { let _: &mut rumormill::time::Span = &mut a0.jitter; }
fn f146(a0: &mut rumormill::scenario::regions::Regions) { let _: &mut Option<rumormill::ratio::Chance> = &mut a0.loss; }
fn f147(a0: &mut rumormill::scenario::regions::Regions) { let _: &mut std::collections::BTreeMap<String, String> = &mut a0.places; }
fn f148(a0: &mut rumormill::scenario::regions::Regions) { let _: &mut Vec<rumormill::scenario::regions::RegionPair> = &mut a0.pairs; }
fn f149<'a>(a0: &mut rumormill::scenario::tested_program::TestedProgram<'a>) { let _: &mut &'a str = &mut a0.name; }
fn f150<'a>(a0: &mut rumormill::scenario::tested_program::TestedProgram<'a>) { let _: &mut &'a str = &mut a0.arguments; }
fn f151(a0: &mut rumormill::service::Reply) { if let rumormill::service::Reply::ReadOk { value, .. } = a0 { let _: &mut rumormill::Value = value; } }
fn f152() -> rumormill::service::Reply { rumormill::service::Reply::WriteOk }
fn f153() -> rumormill::service::Reply { rumormill::service::Reply::CasOk }
fn f154(a0: &mut rumormill::service::Reply) { if let rumormill::service::Reply::TsOk { ts, .. } = a0 { let _: &mut u64 = ts; } }
fn f155(a0: &mut rumormill::service::Reply) { if let rumormill::service::Reply::Error { code, text, .. } = a0 { let _: &mut u64 = code; let _: &mut String = text; } }
fn f156(a0: &str) -> Option<rumormill::service::Ask> { rumormill::service::parse_request(a0) }
fn f157(a0: &rumormill::scenario::Scenario) -> rumormill::scenario::Scenario { rumormill::shrink::with_total_topology(a0) }
fn f158(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.too_long; }
fn f159(a0: &mut rumormill::sim::DiskConfig) { let _: &mut rumormill::sim::network::Latency = &mut a0.sync; }
fn f160(a0: rumormill::sim::DiskConfig) -> rumormill::sim::DiskConfig { rumormill::sim::DiskConfig { ..a0 } }
fn f161(a0: &mut rumormill::sim::DiskCounters) { let _: &mut u64 = &mut a0.syncs; }
fn f162(a0: &mut rumormill::sim::DiskCounters) { let _: &mut u64 = &mut a0.lossy_crashes; }
fn f163(a0: rumormill::sim::DiskCounters) -> rumormill::sim::DiskCounters { rumormill::sim::DiskCounters { ..a0 } }
fn f164<'a>(a0: usize, a1: rumormill::id::ClientId, a2: rumormill::NodeId) -> rumormill::sim::Record<'a> { rumormill::sim::Record::RequestUnread(a0, a1, a2) }
fn f165<'a>(a0: &mut rumormill::sim::Record<'a>) { if let rumormill::sim::Record::Sync { node, blocks, .. } = a0 { let _: &mut rumormill::NodeId = node; let _: &mut bool = blocks; } }
fn f166<'a>(a0: &mut rumormill::sim::Record<'a>) { if let rumormill::sim::Record::Synced { node, blocks, .. } = a0 { let _: &mut rumormill::NodeId = node; let _: &mut bool = blocks; } }
fn f167<'a>(a0: rumormill::NodeId) -> rumormill::sim::Record<'a> { rumormill::sim::Record::WritesLost(a0) }
fn f168<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut rumormill::value::ValueSizes = &mut a0.value_sizes; }
fn f169<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut rumormill::sim::DiskConfig = &mut a0.disk; }
const _: usize = rumormill::sim::backlog::CAPACITY;
fn f170(a0: &mut rumormill::sim::bandwidth::NodeRates) { let _: &mut Option<rumormill::cluster::BitRate> = &mut a0.up; }
fn f171(a0: &mut rumormill::sim::bandwidth::NodeRates) { let _: &mut Option<rumormill::cluster::BitRate> = &mut a0.down; }
fn f172(a0: rumormill::sim::bandwidth::NodeRates) -> rumormill::sim::bandwidth::NodeRates { rumormill::sim::bandwidth::NodeRates { ..a0 } }
fn f173<A>(a0: &mut rumormill::sim::client::ClientResponse<A>) { let _: &mut Result<A, rumormill::node::Rejection> = a0; }
fn f174<Q, A>(a0: &mut rumormill::sim::client::Clients<Q, A>) { let _: &mut u64 = &mut a0.stand_ins; }
fn f175<Q, A>(a0: &mut rumormill::sim::client::Clients<Q, A>) { let _: &mut u64 = &mut a0.late; }
fn f176(a0: usize) -> rumormill::sim::client_sessions::SessionAction { rumormill::sim::client_sessions::SessionAction::Continue(a0) }
fn f177(a0: usize, a1: rumormill::time::Time) -> rumormill::sim::client_sessions::SessionAction { rumormill::sim::client_sessions::SessionAction::Invoke(a0, a1) }
fn f178(a0: u32) -> rumormill::sim::deliverer::DeliveryItem { rumormill::sim::deliverer::DeliveryItem::Message(a0) }
fn f179(a0: u32) -> rumormill::sim::deliverer::DeliveryItem { rumormill::sim::deliverer::DeliveryItem::Request(a0) }
fn f180(a0: u32) -> rumormill::sim::deliverer::DeliveryItem { rumormill::sim::deliverer::DeliveryItem::ServiceRequest(a0) }
fn f181(a0: u32) -> rumormill::sim::deliverer::DeliveryItem { rumormill::sim::deliverer::DeliveryItem::ServiceResponse(a0) }
fn f182(a0: rumormill::sim::fault::Busy) -> rumormill::sim::fault::Busy { rumormill::sim::fault::Busy { ..a0 } }
fn f183<'a>(a0: &mut rumormill::sim::fault::FaultHistory<'a>) { let _: &mut &'a [rumormill::sim::fault::Fault] = &mut a0.faults; }
fn f184<'a>(a0: &mut rumormill::sim::fault::FaultHistory<'a>) { let _: &mut &'a rumormill::id::Members = &mut a0.members; }
fn f185<'a>(a0: &mut rumormill::sim::fault::FaultHistory<'a>) { let _: &mut rumormill::time::Time = &mut a0.storm_end; }
fn f186(a0: rumormill::cluster::DiskFault) -> rumormill::sim::fault::FaultKind { rumormill::sim::fault::FaultKind::Disk(a0) }
fn f187(a0: &mut rumormill::sim::fault::FaultKind) { if let rumormill::sim::fault::FaultKind::Hold { from, to, .. } = a0 { let _: &mut rumormill::id::NodeSet = from; let _: &mut rumormill::id::NodeSet = to; } }
fn f188(a0: &mut rumormill::sim::fault::FaultTransition) { let _: &mut rumormill::time::Time = &mut a0.at; }
fn f189(a0: &mut rumormill::sim::fault::FaultTransition) { let _: &mut rumormill::sim::fault::TransitionKind = &mut a0.kind; }
fn f190(a0: &mut rumormill::sim::fault::FaultTransition) { let _: &mut usize = &mut a0.fault; }
fn f191(a0: rumormill::sim::fault::Nemesis) -> rumormill::sim::fault::Nemesis { rumormill::sim::fault::Nemesis { ..a0 } }
fn f192() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Disk }
fn f193() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Swarm }
fn f194(a0: rumormill::sim::fault::Skew) -> rumormill::sim::fault::Skew { rumormill::sim::fault::Skew { ..a0 } }
fn f195() -> rumormill::sim::fault::TransitionKind { rumormill::sim::fault::TransitionKind::Begin }
fn f196() -> rumormill::sim::fault::TransitionKind { rumormill::sim::fault::TransitionKind::Run }
fn f197() -> rumormill::sim::fault::TransitionKind { rumormill::sim::fault::TransitionKind::Stop }
fn f198() -> rumormill::sim::fault::TransitionKind { rumormill::sim::fault::TransitionKind::End }
fn f199(a0: &mut Vec<rumormill::sim::fault::FaultTransition>, a1: usize) -> bool { rumormill::sim::fault::cancel_next_pulse(a0, a1) }
fn f200(a0: &mut Vec<rumormill::sim::fault::FaultTransition>, a1: rumormill::sim::fault::FaultTransition) { rumormill::sim::fault::insert_transition(a0, a1) }
fn f201(a0: &rumormill::sim::fault::Fault, a1: rumormill::sim::fault::FaultTransition, a2: rumormill::time::Span) -> Option<rumormill::sim::fault::FaultTransition> { rumormill::sim::fault::next_pulse(a0, a1, a2) }
fn f202(a0: &[rumormill::sim::fault::Fault], a1: rumormill::time::Time) -> Vec<rumormill::sim::fault::FaultTransition> { rumormill::sim::fault::schedule_transitions(a0, a1) }
fn f203(a0: Vec<Option<u32>>) -> rumormill::sim::network::Cut { rumormill::sim::network::Cut::Groups(a0) }
fn f204(a0: rumormill::sim::network::NodeBits, a1: rumormill::sim::network::NodeBits) -> rumormill::sim::network::Cut { rumormill::sim::network::Cut::OneWay(a0, a1) }
fn f205(a0: &mut rumormill::sim::network::Cut) { if let rumormill::sim::network::Cut::Ring { place, len, reach, .. } = a0 { let _: &mut Vec<Option<u32>> = place; let _: &mut u32 = len; let _: &mut u32 = reach; } }
fn f206() -> rumormill::sim::network::Delivery { rumormill::sim::network::Delivery::Lost }
fn f207(a0: rumormill::time::Time) -> rumormill::sim::network::Delivery { rumormill::sim::network::Delivery::Once(a0) }
fn f208(a0: rumormill::time::Time, a1: rumormill::time::Time) -> rumormill::sim::network::Delivery { rumormill::sim::network::Delivery::Twice(a0, a1) }
fn f209(a0: &mut rumormill::sim::network::FaultIndex) { let _: &mut usize = a0; }
fn f210(a0: rumormill::sim::network::LinkChange) -> rumormill::sim::network::LinkChange { rumormill::sim::network::LinkChange { ..a0 } }
fn f211(a0: &mut rumormill::sim::network::NetworkConfig) { let _: &mut rumormill::sim::network::Latency = &mut a0.pair_latency; }
fn f212(a0: &mut rumormill::sim::network::NetworkConfig) { let _: &mut Option<rumormill::cluster::Bandwidth> = &mut a0.bandwidth; }
fn f213(a0: &mut rumormill::sim::network::NetworkConfig) { let _: &mut Option<rumormill::ByteSize> = &mut a0.longest; }
fn f214(a0: &mut rumormill::sim::network::NetworkConfig) { let _: &mut Option<std::sync::Arc<[rumormill::sim::bandwidth::NodeRates]>> = &mut a0.node_rates; }
fn f215(a0: &mut rumormill::sim::network::Override) { let _: &mut Option<[rumormill::sim::network::NodeBits; 2]> = &mut a0.between; }
fn f216(a0: &mut rumormill::sim::network::Override) { let _: &mut Option<rumormill::sim::network::NodeBits> = &mut a0.from; }
fn f217(a0: &mut rumormill::sim::network::Override) { let _: &mut Option<rumormill::sim::network::NodeBits> = &mut a0.to; }
fn f218(a0: &mut rumormill::sim::network::Override) { let _: &mut Option<rumormill::sim::network::Latency> = &mut a0.latency; }
fn f219(a0: &mut rumormill::sim::network::Override) { let _: &mut Option<rumormill::ratio::Chance> = &mut a0.loss; }
fn f220(a0: &mut rumormill::sim::network::Override) { let _: &mut Option<rumormill::ratio::Chance> = &mut a0.duplicate; }
fn f221() -> rumormill::sim::network::RpcDirection { rumormill::sim::network::RpcDirection::Request }
fn f222() -> rumormill::sim::network::RpcDirection { rumormill::sim::network::RpcDirection::Response }
fn f223(a0: &mut rumormill::sim::regions::RegionLink) { let _: &mut rumormill::sim::network::Latency = &mut a0.latency; }
fn f224(a0: &mut rumormill::sim::regions::RegionLink) { let _: &mut Option<rumormill::ratio::Chance> = &mut a0.loss; }
const _: &[(&str, &str)] = &rumormill::sweep::FAULT_EVENTS;
fn f225(a0: &rumormill::scenario::Scenario, a1: &[rumormill::figure::Figure], a2: &std::collections::BTreeSet<String>) -> Vec<rumormill::sweep::columns::Column> { rumormill::sweep::columns::default_columns_among(a0, a1, a2) }
fn f226(a0: &mut rumormill::sweep::compare::Change) { let _: &mut [Vec<f64>; 2] = &mut a0.values; }
fn f227<'a>(a0: &mut rumormill::sweep::findings::Findings<'a>) { let _: &mut String = &mut a0.repeat; }
fn f228(a0: &mut rumormill::sweep::run_line::RunLine) { let _: &mut rumormill::hash::IndexMap<String, Option<f64>> = &mut a0.figures; }
fn f229(a0: String) -> rumormill::sweep::vary::VaryError { rumormill::sweep::vary::VaryError::Protocol(a0) }
fn f230(a0: &str) -> String { rumormill::text::capitalized(a0) }
fn f231(a0: Vec<u8>) -> Vec<u8> { rumormill::text::decode::to_utf8(a0) }
fn f232(a0: impl std::io::Read + 'static) -> std::io::Result<Box<dyn std::io::BufRead>> { rumormill::text::decode::utf8_reader(a0) }
fn f233(a0: &str) -> std::borrow::Cow<'_, str> { rumormill::text::escape_invisible(a0) }
fn f234(a0: &std::ffi::OsStr) -> String { rumormill::text::file_names::from_os(a0) }
fn f235(a0: &str) -> std::ffi::OsString { rumormill::text::file_names::to_os(a0) }
fn f236(a0: &str) -> std::path::PathBuf { rumormill::text::file_names::to_path(a0) }
fn f237(a0: f64) -> String { rumormill::text::format_bytes(a0) }
fn f238<H: std::hash::Hasher>(a0: &mut H) { rumormill::value::feed_unreadable::<H>(a0) }
fn f239(a0: &rumormill::Value) -> u64 { rumormill::value::fingerprint(a0) }
fn f240<T: std::hash::Hash + ?Sized>(a0: &T) -> bool { rumormill::value::has_unreadable_parts::<T>(a0) }
fn f241(a0: usize, a1: &rumormill::sim::fault::Fault) -> String { rumormill::watch::descriptions::fault(a0, a1) }
fn f242(a0: rumormill::time::Time) -> String { rumormill::watch::descriptions::format_seconds(a0) }
fn f243(a0: &dyn rumormill::wire::Payload) -> String { rumormill::watch::descriptions::payload_type(a0) }
fn f244(a0: &mut rumormill::watch::kept::Header) { let _: &mut Option<u64> = &mut a0.topology_seed; }
fn f245(a0: u32, a1: &str) -> bool { rumormill::watch::kept::is_newer_than(a0, a1) }
fn f246() -> rumormill::watch::recording::Evidence { rumormill::watch::recording::Evidence::Sent }
fn f247() -> rumormill::watch::recording::Evidence { rumormill::watch::recording::Evidence::Shown }
fn f248() -> rumormill::watch::recording::Life { rumormill::watch::recording::Life::WaitsForSync }
fn f249() -> rumormill::watch::recording::Life { rumormill::watch::recording::Life::HasSynced }
fn f250() -> rumormill::watch::recording::Life { rumormill::watch::recording::Life::LosesWrites }
fn f251(a0: &mut rumormill::watch::recording::Recording) { let _: &mut std::collections::BTreeSet<u32> = &mut a0.unsent; }
fn f252(a0: &mut rumormill::watch::recording::Recording) { let _: &mut std::collections::BTreeSet<u32> = &mut a0.too_long; }
fn f253(a0: &mut rumormill::watch::recording::Recording) { let _: &mut Vec<(rumormill::time::Time, rumormill::NodeId, u32)> = &mut a0.shown; }
fn f254(a0: &str) -> std::borrow::Cow<'_, str> { rumormill::watch::recording::body_type(a0) }
fn f255(a0: &rumormill::watch::recording::Recording, a1: rumormill::time::Time, a2: u32) -> bool { rumormill::watch::recording::chain::has_endless_chain(a0, a1, a2) }
const _: &str = rumormill::watch::trace::DROP_ANSWER;
fn f256<'a>(a0: &mut rumormill::watch::trace::Header<'a>) { let _: &mut Option<u64> = &mut a0.topology_seed; }
fn f257<'a>(a0: &mut rumormill::watch::trace::Header<'a>) { let _: &mut Option<rumormill::value::ValueSizes> = &mut a0.value_sizes; }
fn f258(a0: &mut rumormill::watch::traffic::ByteTotals) { let _: &mut u64 = &mut a0.sent; }
fn f259(a0: &mut rumormill::watch::traffic::ByteTotals) { let _: &mut u64 = &mut a0.busiest; }
fn f260(a0: &mut rumormill::watch::traffic::ByteTotals) { let _: &mut u64 = &mut a0.between_regions; }
fn f261(a0: &mut rumormill::watch::traffic::ByteTotals) { let _: &mut Option<((usize, usize), u64)> = &mut a0.busiest_regions; }
fn f262(a0: &mut rumormill::watch::traffic::ByteTotals) { let _: &mut Vec<(String, u64, u64)> = &mut a0.kinds; }
fn f263(a0: rumormill::watch::traffic::ByteTotals) -> rumormill::watch::traffic::ByteTotals { rumormill::watch::traffic::ByteTotals { ..a0 } }
fn f264<Own: rumormill::wire::Payload>(a0: &Own) -> Option<&'static str> { <Own as rumormill::wire::Payload>::type_name(a0) }
fn f265<'own, Own: rumormill::wire::Payload>(a0: &'own Own) -> Option<&'own dyn std::any::Any> { <Own as rumormill::wire::Payload>::as_any(a0) }
fn f266<Own: rumormill::wire::Payload>(a0: &Own, a1: &mut dyn std::hash::Hasher) { <Own as rumormill::wire::Payload>::hash_into(a0, a1) }
fn f267<Own: rumormill::wire::Payload>(a0: &Own) -> Option<rumormill::wire::SendFailure> { <Own as rumormill::wire::Payload>::send_failure(a0) }
fn f268<Own: rumormill::wire::Payload>(a0: &Own) -> Option<u32> { <Own as rumormill::wire::Payload>::printed_length(a0) }
fn f269() -> rumormill::wire::SendFailure { rumormill::wire::SendFailure::QueueFull }
fn f270() -> rumormill::wire::SendFailure { rumormill::wire::SendFailure::TooLong }
fn f271<T: rumormill::node::Data>(a0: &T) -> Result<String, rumormill::wire::Stranded> { rumormill::wire::check_round_trip::<T>(a0) }
fn f272(a0: &impl serde::ser::Serialize) -> serde_json::error::Result<String> { rumormill::wire::encoded(a0) }
fn f273(a0: &mut Vec<u8>, a1: rumormill::NodeId, a2: rumormill::NodeId, a3: &dyn rumormill::wire::Payload) -> u64 { rumormill::wire::line_length(a0, a1, a2, a3) }
fn f274<T: serde::ser::Serialize + ?Sized>(a0: &T) -> Option<&'static str> { rumormill::wire::type_of::<T>(a0) }
fn f275(a0: &dyn rumormill::wire::Payload, a1: &rumormill::value::ValueSizes) -> u64 { rumormill::wire::value_bytes(a0, a1) }
fn f276(a0: &mut rumormill::workload::FaultPeriod) { let _: &mut Option<std::sync::Arc<dyn rumormill::workload::fault_period::CutLinks>> = &mut a0.links; }
fn f277<Own: rumormill::workload::Workload>() -> bool { <Own as rumormill::workload::Workload>::ERRORS_ARE_UNKNOWN }
fn f278<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::node::Interface>::Request) -> bool { <Own as rumormill::workload::Workload>::is_about_its_node(a0) }
fn f279<Own: rumormill::workload::Workload>(a0: &mut <Own as rumormill::node::Interface>::Request) -> Option<&mut rumormill::Value> { <Own as rumormill::workload::Workload>::added_value_mut(a0) }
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
fn f280(a0: &mut rumormill::workload::deliveries::ShareLatency) { let _: &mut rumormill::figure::Metric = &mut a0.median; }
fn f281(a0: &mut rumormill::workload::deliveries::ShareLatency) { let _: &mut Option<rumormill::time::Span> = &mut a0.max; }
fn f282<Own: rumormill::workload::fault_period::CutLinks>(a0: Own) -> impl Sized + Send + Sync { a0 }
fn f283<Own: rumormill::workload::fault_period::CutLinks>(a0: &Own, a1: rumormill::NodeId, a2: rumormill::NodeId) -> bool { <Own as rumormill::workload::fault_period::CutLinks>::cuts(a0, a1, a2) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::workload::fault_period::CutLinks for Own<Any> {
        fn cuts(self: &Self, _: rumormill::NodeId, _: rumormill::NodeId) -> bool { loop {} }
    }
};
fn f284(a0: &str) -> bool { rumormill::workload::has_sized_values(a0) }
fn f285(a0: &mut rumormill::workload::load::Load) { let _: &mut Option<rumormill::cluster::Distribution<rumormill::ByteSize>> = &mut a0.size; }
const _: &str = rumormill::workload::membership::TERMS;
const _: &str = rumormill::workload::set_figures::TERMS;
const _: &[usize] = &rumormill::workload::set_full::HUNDREDTHS;
fn f286(a0: &mut rumormill::workload::set_full::Quantiles) { let _: &mut [Option<u64>; 5] = a0; }
const _: &str = rumormill::workload::time_to_all::IDLE_MESSAGES;
const _: &str = rumormill::workload::time_to_all::IDLE_RATE;
const _: &str = rumormill::workload::time_to_all::TERMS;
fn f287() -> rumormill::workload::txn::evidence::InElle { rumormill::workload::txn::evidence::InElle::Reported }
fn f288() -> rumormill::workload::txn::evidence::InElle { rumormill::workload::txn::evidence::InElle::Missed }
fn f289() -> rumormill::workload::txn::evidence::InElle { rumormill::workload::txn::evidence::InElle::UnclassifiedCycle }
fn f290() -> rumormill::workload::txn::evidence::InElle { rumormill::workload::txn::evidence::InElle::Crash }
fn f291() -> rumormill::workload::txn::evidence::VersionOrder { rumormill::workload::txn::evidence::VersionOrder::Data }
fn f292() -> rumormill::workload::txn::evidence::VersionOrder { rumormill::workload::txn::evidence::VersionOrder::WriteTimes }
fn f293() -> rumormill::workload::txn::evidence::VersionOrder { rumormill::workload::txn::evidence::VersionOrder::AllTimes }
fn f294() -> rumormill::workload::txn::evidence::VersionOrder { rumormill::workload::txn::evidence::VersionOrder::ClientWrites }
fn f295() -> rumormill::workload::txn::evidence::VersionOrder { rumormill::workload::txn::evidence::VersionOrder::ClientUses }
fn f296<Own: rumormill::workload::txn::step::Store>() -> bool { <Own as rumormill::workload::txn::step::Store>::KEEPS_SELF_LINKS }
fn f297<Own: rumormill::workload::txn::step::Store>() -> rumormill::workload::txn::evidence::InElle { <Own as rumormill::workload::txn::step::Store>::FUTURE_READ_IN_ELLE }
fn f298<Own: rumormill::workload::txn::step::Store>() -> bool { <Own as rumormill::workload::txn::step::Store>::INFERS_BEYOND_ELLE }
fn f299<Own: rumormill::workload::txn::step::Store>(a0: &rumormill::Value) -> &'static str { <Own as rumormill::workload::txn::step::Store>::advice(a0) }
fn f300<'a, Own: rumormill::workload::txn::step::Store>(a0: &rumormill::workload::txn::history::History<'a, Own>, a1: rumormill::workload::txn::evidence::VersionOrder) -> rumormill::workload::txn::evidence::Evidence<'a> { <Own as rumormill::workload::txn::step::Store>::evidence_by_order(a0, a1) }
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
        type Held = Held;
        fn written(_: Option<<Self as rumormill::workload::txn::step::Store>::Held>, _: rumormill::Value) -> <Self as rumormill::workload::txn::step::Store>::Held { loop {} }
        fn evidence<'a>(_: &rumormill::workload::txn::history::History<'a, Self>, _: rumormill::workload::txn::evidence::Rigour) -> rumormill::workload::txn::evidence::Evidence<'a> { loop {} }
    }
};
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
        const INVENTED_IS_FATAL: bool = panic!();
        const LEARNS_FROM_TIME: bool = panic!();
        type Held = Held;
        fn written(_: Option<<Self as rumormill::workload::txn::step::Store>::Held>, _: rumormill::Value) -> <Self as rumormill::workload::txn::step::Store>::Held { loop {} }
        fn advice(_: &rumormill::Value) -> &'static str { loop {} }
        fn evidence<'a>(_: &rumormill::workload::txn::history::History<'a, Self>, _: rumormill::workload::txn::evidence::Rigour) -> rumormill::workload::txn::evidence::Evidence<'a> { loop {} }
        fn evidence_by_order<'a>(_: &rumormill::workload::txn::history::History<'a, Self>, _: rumormill::workload::txn::evidence::VersionOrder) -> rumormill::workload::txn::evidence::Evidence<'a> { loop {} }
    }
};
fn f301(a0: bool) -> rumormill::workload::validity::Validity { rumormill::workload::validity::Validity::Known(a0) }
fn f302(a0: &'static str) -> rumormill::workload::validity::Validity { rumormill::workload::validity::Validity::Unknown(a0) }
fn f303(a0: &mut rumormill::svg::Drawing, a1: u32) { <rumormill::svg::Drawing>::add_space(a0, a1) }
fn f304(a0: f64) -> rumormill::picture::Scale { <rumormill::picture::Scale>::linear(a0) }
fn f305(a0: &rumormill::picture::Scale, a1: f64, a2: u32) -> u32 { <rumormill::picture::Scale>::position(a0, a1, a2) }
fn f306(a0: &rumormill::picture::Scale) -> Vec<f64> { <rumormill::picture::Scale>::ticks(a0) }
fn f307<'own>(a0: &'own rumormill::report::Report<'_>) -> &'own [String] { <rumormill::report::Report<'_>>::unmet(a0) }
fn f308(a0: &rumormill::report::Report<'_>, a1: rumormill::report::Paint) -> String { <rumormill::report::Report<'_>>::text_in_short(a0, a1) }
fn f309(a0: rumormill::process::Program, a1: String) -> Result<rumormill::process::Company, rumormill::process::Unfit> { <rumormill::process::Company>::spawn_and_probe(a0, a1) }
fn f310(a0: rumormill::process::Program, a1: String) -> Result<rumormill::process::Company, rumormill::process::Unfit> { <rumormill::process::Company>::with_sockets(a0, a1) }
fn f311<'own>(a0: &'own rumormill::process::Company) -> Option<&'own std::io::Error> { <rumormill::process::Company>::resource_error(a0) }
fn f312(a0: &'static rumormill::process::Company, a1: &'static dyn rumormill::run::Protocol, a2: &'static dyn rumormill::process::Judge) -> &'static dyn rumormill::run::Protocol { <rumormill::process::Company>::as_protocol(a0, a1, a2) }
fn f313<'own, 'a>(a0: &'own rumormill::report::Report<'a>) -> &'own [String] { <rumormill::report::Report<'a>>::unmet_expectations(a0) }
fn f314<'a>(a0: &rumormill::report::Report<'a>, a1: rumormill::report::Paint) -> String { <rumormill::report::Report<'a>>::short_text(a0, a1) }
fn f315(a0: &rumormill::picture::Stretch, a1: rumormill::time::Time) -> bool { <rumormill::picture::Stretch>::contains(a0, a1) }
fn f316(a0: &rumormill::picture::Stretch, a1: rumormill::time::Time, a2: rumormill::time::Time) -> bool { <rumormill::picture::Stretch>::overlaps(a0, a1, a2) }
fn f317(a0: String) -> rumormill::sweep::table::Cell { <rumormill::sweep::table::Cell>::left_aligned(a0) }
fn f318(a0: &rumormill::sweep::findings::Findings<'_>) -> String { <rumormill::sweep::findings::Findings<'_>>::header_text(a0) }
fn f319(a0: &rumormill::sweep::findings::Findings<'_>, a1: &rumormill::sweep::survey::Row) -> bool { <rumormill::sweep::findings::Findings<'_>>::meets_requirements(a0, a1) }
fn f320(a0: &rumormill::sweep::findings::Findings<'_>) -> u64 { <rumormill::sweep::findings::Findings<'_>>::total_runs(a0) }
fn f321(a0: u64, a1: u64) -> rumormill::sweep::Rate { <rumormill::sweep::Rate>::from_counts(a0, a1) }
fn f322(a0: &rumormill::sweep::columns::Quantiles) -> [(&'static str, f64); 4] { <rumormill::sweep::columns::Quantiles>::with_names(a0) }
fn f323<'own>(a0: &'own rumormill::sweep::vary::Vary) -> Option<&'own rumormill::scenario::document::Raw> { <rumormill::sweep::vary::Vary>::repeated(a0) }
fn f324(a0: rumormill::sweep::shard::Shard, a1: &std::ops::Range<u64>) -> std::ops::Range<u64> { <rumormill::sweep::shard::Shard>::seeds_in(a0, a1) }
fn f325(a0: &str, a1: &str) -> Result<rumormill::sweep::manifest::Manifest, rumormill::scenario::document::Misfit> { <rumormill::sweep::manifest::Manifest>::parse(a0, a1) }
fn f326(a0: &rumormill::sweep::manifest::Manifest) -> bool { <rumormill::sweep::manifest::Manifest>::has_current_engine(a0) }
fn f327(a0: &rumormill::sweep::manifest::Manifest) -> std::ops::Range<u64> { <rumormill::sweep::manifest::Manifest>::shard_seeds(a0) }
fn f328(a0: &rumormill::sweep::manifest::Manifest, a1: &rumormill::sweep::manifest::Manifest) -> Vec<String> { <rumormill::sweep::manifest::Manifest>::differences_ignoring_shards(a0, a1) }
fn f329(a0: &rumormill::sweep::columns::Column) -> String { <rumormill::sweep::columns::Column>::heading(a0) }
fn f330(a0: &rumormill::sweep::columns::Column, a1: f64) -> String { <rumormill::sweep::columns::Column>::format_value(a0, a1) }
fn f331(a0: &rumormill::sweep::columns::Column, a1: &rumormill::run::Summary) -> Option<f64> { <rumormill::sweep::columns::Column>::value_in(a0, a1) }
fn f332(a0: &rumormill::report::Report<'_>) -> rumormill::report::Told { <rumormill::report::Report<'_>>::to_summary(a0) }
fn f333(a0: rumormill::protocol::Protocols, a1: &'static rumormill::process::Company) -> rumormill::protocol::Protocols { <rumormill::protocol::Protocols>::with_program(a0, a1) }
fn f334(a0: &rumormill::sweep::vary::Point) -> String { <rumormill::sweep::vary::Point>::short_label(a0) }
fn f335(a0: &rumormill::sweep::vary::Point) -> rumormill::sweep::vary::Point { <rumormill::sweep::vary::Point>::environment(a0) }
fn f336(a0: &rumormill::sweep::vary::Point) -> rumormill::sweep::vary::Point { <rumormill::sweep::vary::Point>::in_normal_form(a0) }
fn f337(a0: &rumormill::sweep::vary::Point, a1: Option<&serde_json::value::RawValue>) -> bool { <rumormill::sweep::vary::Point>::is_stored_as(a0, a1) }
fn f338(a0: &rumormill::report::Told) -> rumormill::workload::Verdict { <rumormill::report::Told>::displayed_verdict(a0) }
fn f339(a0: rumormill::sweep::survey::Survey, a1: Vec<rumormill::sweep::columns::Column>) -> rumormill::sweep::survey::Survey { <rumormill::sweep::survey::Survey>::with_chart_columns(a0, a1) }
fn f340(a0: &mut rumormill::sweep::folder::Folder, a1: &rumormill::sweep::manifest::Manifest) -> Result<std::path::PathBuf, rumormill::sweep::folder::FolderError> { <rumormill::sweep::folder::Folder>::restart(a0, a1) }
fn f341(a0: &rumormill::sweep::compare::Side, a1: &rumormill::sweep::compare::Side, a2: &[rumormill::sweep::columns::Column]) -> rumormill::sweep::compare::Comparison { <rumormill::sweep::compare::Comparison>::new(a0, a1, a2) }
fn f342(a0: &rumormill::sweep::compare::Comparison, a1: &rumormill::sweep::compare::Change) -> bool { <rumormill::sweep::compare::Comparison>::is_significant(a0, a1) }
fn f343(a0: &rumormill::sweep::compare::Comparison) -> u32 { <rumormill::sweep::compare::Comparison>::min_pairs(a0) }
fn f344<T: rumormill::node::Data>(a0: &T, a1: rumormill::NodeId) -> rumormill::wire::Stranded { <rumormill::wire::Stranded>::unknown_node::<T>(a0, a1) }
fn f345<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: rumormill::sim::Sim<'_, N, W>, a1: std::ops::Range<rumormill::time::Time>) -> rumormill::sim::Sim<'_, N, W> { <rumormill::sim::Sim<'_, N, W>>::record_points_in(a0, a1) }
fn f346<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &mut rumormill::sim::Sim<'_, N, W>) -> rumormill::sim::Stop { <rumormill::sim::Sim<'_, N, W>>::run_recording(a0) }
fn f347<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own mut rumormill::sim::Sim<'_, N, W>) -> &'own [rumormill::sim::Decision] { <rumormill::sim::Sim<'_, N, W>>::injection_points(a0) }
fn f348<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'_, N, W>) -> Vec<usize> { <rumormill::sim::Sim<'_, N, W>>::missed_deviations(a0) }
fn f349<'own>(a0: &'own mut rumormill::sim::Several<'_>) -> Option<&'own mut dyn rumormill::sim::Onlooker> { <rumormill::sim::Several<'_>>::as_observer(a0) }
fn f350(a0: &rumormill::scenario::Scenario, a1: &rumormill::scenario::document::Document) -> Result<(), rumormill::scenario::document::Misfit> { <rumormill::scenario::Scenario>::reject_disks(a0, a1) }
fn f351(a0: &rumormill::scenario::Scenario) -> bool { <rumormill::scenario::Scenario>::measures_bytes(a0) }
fn f352(a0: &rumormill::scenario::Scenario) -> Option<rumormill::value::ValueSizes> { <rumormill::scenario::Scenario>::value_sizes(a0) }
fn f353<'own>(a0: &'own rumormill::scenario::Scenario) -> &'own str { <rumormill::scenario::Scenario>::protocol_or_program(a0) }
fn f354(a0: &rumormill::scenario::Scenario) -> rumormill::id::NodeSet { <rumormill::scenario::Scenario>::permanently_down(a0) }
fn f355(a0: &rumormill::scenario::Scenario) -> u32 { <rumormill::scenario::Scenario>::client_count(a0) }
fn f356(a0: &rumormill::scenario::Scenario) -> String { <rumormill::scenario::Scenario>::to_concise_json(a0) }
const fn f357(a0: u64) -> Option<rumormill::cluster::BitRate> { <rumormill::cluster::BitRate>::new(a0) }
fn f358(a0: rumormill::cluster::BitRate, a1: u64) -> rumormill::time::Span { <rumormill::cluster::BitRate>::time_for(a0, a1) }
fn f359<'a>(a0: &mut rumormill::watch::lanes::Lanes<'a>) { <rumormill::watch::lanes::Lanes<'a>>::keep_last_messages(a0) }
fn f360<'a>(a0: rumormill::watch::lanes::Lanes<'a>, a1: &rumormill::id::Members) -> String { <rumormill::watch::lanes::Lanes<'a>>::render(a0, a1) }
fn f361<S: rumormill::workload::txn::step::Store>(a0: &rumormill::workload::txn::step::Step<S>, a1: &rumormill::workload::txn::step::Step<S>) -> bool { <rumormill::workload::txn::step::Step<S>>::is_same_request(a0, a1) }
fn f362(a0: u32, a1: &[&rumormill::id::NodeSet], a2: impl Fn(usize, usize) -> rumormill::sim::regions::RegionLink) -> rumormill::sim::regions::RegionLinks { <rumormill::sim::regions::RegionLinks>::new(a0, a1, a2) }
fn f363(a0: &rumormill::sim::regions::RegionLinks, a1: rumormill::NodeId) -> Option<usize> { <rumormill::sim::regions::RegionLinks>::region(a0, a1) }
fn f364<'own>(a0: &'own rumormill::sim::regions::RegionLinks, a1: rumormill::NodeId, a2: rumormill::NodeId) -> Option<&'own rumormill::sim::regions::RegionLink> { <rumormill::sim::regions::RegionLinks>::link(a0, a1, a2) }
const _: rumormill::value::ValueSizes = <rumormill::value::ValueSizes>::NONE;
const fn f365(a0: rumormill::cluster::Distribution<rumormill::ByteSize>, a1: u64) -> rumormill::value::ValueSizes { <rumormill::value::ValueSizes>::new(a0, a1) }
fn f366(a0: &rumormill::value::ValueSizes, a1: &rumormill::Value) -> rumormill::ByteSize { <rumormill::value::ValueSizes>::size_of(a0, a1) }
fn f367(a0: &rumormill::value::ValueSizes, a1: &dyn Fn(&mut dyn std::hash::Hasher)) -> u64 { <rumormill::value::ValueSizes>::total(a0, a1) }
fn f368<'a>(a0: rumormill::NodeId, a1: &'a rumormill::id::Members, a2: Option<&'a [rumormill::NodeId]>) -> rumormill::node::Neighbours<'a> { <rumormill::node::Neighbours<'a>>::new(a0, a1, a2) }
fn f369() -> rumormill::sim::SerializationCheck { <rumormill::sim::SerializationCheck>::check_all() }
const fn f370(a0: rumormill::figure::Unit) -> bool { <rumormill::figure::Unit>::is_lower_worse(a0) }
const fn f371(a0: u64) -> rumormill::node::Call { <rumormill::node::Call>::new(a0) }
const fn f372(a0: &rumormill::node::Call) -> u64 { <rumormill::node::Call>::number(a0) }
fn f373(a0: &rumormill::run::Summary) -> bool { <rumormill::run::Summary>::stopped_at_failure(a0) }
fn f374(a0: &rumormill::run::Summary, a1: &rumormill::scenario::Scenario) -> bool { <rumormill::run::Summary>::passes_unexpectedly(a0, a1) }
fn f375<'a>(a0: &rumormill::run::Summary, a1: &'a rumormill::scenario::Scenario, a2: impl Iterator<Item = &'a str>) -> rumormill::hash::IndexMap<String, rumormill::figure::Metric> { <rumormill::run::Summary>::by_key(a0, a1, a2) }
fn f376<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: u32) { <rumormill::cluster::Cluster<N>>::isolate(a0, a1) }
fn f377<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: u32) { <rumormill::cluster::Cluster<N>>::reconnect(a0, a1) }
fn f378<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: u32, a2: u32) { <rumormill::cluster::Cluster<N>>::hold(a0, a1, a2) }
fn f379<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: u32, a2: u32) { <rumormill::cluster::Cluster<N>>::release(a0, a1, a2) }
fn f380<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: &rumormill::sim::fault::FaultKind) { <rumormill::cluster::Cluster<N>>::end(a0, a1) }
fn f381(a0: &rumormill::watch::recording::Recording, a1: u32) -> Option<rumormill::wire::SendFailure> { <rumormill::watch::recording::Recording>::send_failure(a0, a1) }
fn f382<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'_, N, W>) -> Option<rumormill::sim::Sim<'static, N, W>> { <rumormill::sim::Sim<'_, N, W>>::snapshot(a0) }
fn f383<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &mut rumormill::sim::Sim<'_, N, W>, a1: rumormill::time::Time) -> rumormill::sim::Stop { <rumormill::sim::Sim<'_, N, W>>::run_before(a0, a1) }
fn f384<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &mut rumormill::sim::Sim<'_, N, W>, a1: rumormill::rng::Reseed) { <rumormill::sim::Sim<'_, N, W>>::reseed(a0, a1) }
fn f385(a0: &mut rumormill::scenario::document::Document, a1: &[(&str, &'static str)]) { <rumormill::scenario::document::Document>::set_option_origins(a0, a1) }
fn f386(a0: &mut rumormill::scenario::document::Document, a1: &str) { <rumormill::scenario::document::Document>::remove_key(a0, a1) }
fn f387(a0: &mut rumormill::scenario::document::Document, a1: &rumormill::scenario::document::Document, a2: &[&str]) { <rumormill::scenario::document::Document>::remove_keys_equal_to(a0, a1, a2) }
fn f388(a0: &rumormill::scenario::document::Document, a1: rumormill::scenario::document::Misfit) -> rumormill::scenario::document::Misfit { <rumormill::scenario::document::Document>::locate_error(a0, a1) }
fn f389<'own>(a0: &'own rumormill::workload::deliveries::Deliveries, a1: &rumormill::Value) -> Option<&'own rumormill::workload::deliveries::Track> { <rumormill::workload::deliveries::Deliveries>::track(a0, a1) }
fn f390(a0: &rumormill::workload::deliveries::Deliveries, a1: &rumormill::Value, a2: rumormill::time::Time) -> Option<rumormill::time::Span> { <rumormill::workload::deliveries::Deliveries>::time_to_all(a0, a1, a2) }
fn f391(a0: &rumormill::workload::deliveries::Deliveries, a1: usize) -> rumormill::workload::deliveries::ShareLatency { <rumormill::workload::deliveries::Deliveries>::share_latency(a0, a1) }
fn f392(a0: &rumormill::workload::deliveries::Deliveries) -> Vec<String> { <rumormill::workload::deliveries::Deliveries>::by_region(a0) }
fn f393(a0: &rumormill::sim::fault::Fault, a1: u64, a2: &rumormill::id::Members, a3: u64) -> rumormill::sim::fault::Fault { <rumormill::sim::fault::Fault>::resolve(a0, a1, a2, a3) }
fn f394(a0: &rumormill::sim::fault::Fault, a1: &rumormill::id::Members) -> Option<rumormill::sim::network::Cut> { <rumormill::sim::fault::Fault>::cut(a0, a1) }
fn f395<'de, __D>(a0: __D) -> Result<rumormill::protocol::gossipsub::Config, __D::Error> where rumormill::protocol::gossipsub::Config: Default, __D: serde::de::Deserializer<'de> { <rumormill::protocol::gossipsub::Config>::deserialize::<__D>(a0) }
fn f396<N, H: rumormill::node::Holds>(a0: rumormill::node::Invariants<N>, a1: &'static str, a2: impl FnMut(rumormill::node::View<'_, N>) -> H + 'static) -> rumormill::node::Invariants<N> { <rumormill::node::Invariants<N>>::always::<H>(a0, a1, a2) }
fn f397<N, H: rumormill::node::Holds>(a0: rumormill::node::Invariants<N>, a1: &'static str, a2: impl FnMut(rumormill::node::View<'_, N>) -> H + 'static) -> rumormill::node::Invariants<N> { <rumormill::node::Invariants<N>>::eventually::<H>(a0, a1, a2) }
fn f398<N, H: rumormill::node::Holds>(a0: rumormill::node::Invariants<N>, a1: &'static str, a2: impl FnMut(rumormill::node::View<'_, N>) -> H + 'static) -> rumormill::node::Invariants<N> { <rumormill::node::Invariants<N>>::sometimes::<H>(a0, a1, a2) }
fn f399<N>(a0: &rumormill::node::Invariants<N>) -> Vec<(&'static str, bool)> { <rumormill::node::Invariants<N>>::reached(a0) }
fn f400<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: Vec<rumormill::workload::Operation<Q>>, a1: u32, a2: rumormill::sim::WhenBusy, a3: u64) -> rumormill::sim::client::Clients<Q, A> { <rumormill::sim::client::Clients<Q, A>>::new(a0, a1, a2, a3) }
fn f401<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: rumormill::sim::client::Clients<Q, A>, a1: std::ops::Range<rumormill::time::Time>) -> rumormill::sim::client::Clients<Q, A> { <rumormill::sim::client::Clients<Q, A>>::in_closed_loop(a0, a1) }
fn f402<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: rumormill::sim::client::Clients<Q, A>, a1: u32, a2: Vec<rumormill::NodeId>) -> rumormill::sim::client::Clients<Q, A> { <rumormill::sim::client::Clients<Q, A>>::numbered_from(a0, a1, a2) }
fn f403<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: rumormill::sim::client::Clients<Q, A>, a1: Option<Box<dyn rumormill::workload::Memory<Q, A>>>, a2: u32) -> rumormill::sim::client::Clients<Q, A> { <rumormill::sim::client::Clients<Q, A>>::with_sessions(a0, a1, a2) }
fn f404<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &rumormill::sim::client::Clients<Q, A>) -> bool { <rumormill::sim::client::Clients<Q, A>>::has_sessions(a0) }
fn f405<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &mut rumormill::sim::client::Clients<Q, A>) -> Option<rumormill::sim::client_sessions::SessionAction> { <rumormill::sim::client::Clients<Q, A>>::next_action(a0) }
fn f406<'own, Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &'own rumormill::sim::client::Clients<Q, A>) -> &'own [rumormill::workload::Operation<Q>] { <rumormill::sim::client::Clients<Q, A>>::schedule(a0) }
fn f407<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &rumormill::sim::client::Clients<Q, A>) -> bool { <rumormill::sim::client::Clients<Q, A>>::has_unfinished(a0) }
fn f408<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &rumormill::sim::client::Clients<Q, A>) -> bool { <rumormill::sim::client::Clients<Q, A>>::is_closed_loop(a0) }
fn f409<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &rumormill::sim::client::Clients<Q, A>) -> rumormill::time::Time { <rumormill::sim::client::Clients<Q, A>>::next_due(a0) }
fn f410<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &rumormill::sim::client::Clients<Q, A>) -> Option<rumormill::sim::Pace> { <rumormill::sim::client::Clients<Q, A>>::pace(a0) }
fn f411<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &mut rumormill::sim::client::Clients<Q, A>, a1: &rumormill::id::Members, a2: rumormill::time::Time) -> Option<usize> { <rumormill::sim::client::Clients<Q, A>>::take_due(a0, a1, a2) }
fn f412<'own, Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &'own rumormill::sim::client::Clients<Q, A>, a1: usize) -> &'own rumormill::workload::Entry<Q, A> { <rumormill::sim::client::Clients<Q, A>>::entry(a0, a1) }
fn f413<'own, Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &'own rumormill::sim::client::Clients<Q, A>, a1: usize) -> Option<&'own rumormill::workload::Entry<Q, A>> { <rumormill::sim::client::Clients<Q, A>>::find(a0, a1) }
fn f414<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &mut rumormill::sim::client::Clients<Q, A>, a1: rumormill::workload::Operation<Q>) -> usize { <rumormill::sim::client::Clients<Q, A>>::add(a0, a1) }
fn f415<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &mut rumormill::sim::client::Clients<Q, A>, a1: usize, a2: &rumormill::id::Members, a3: rumormill::time::Time) -> rumormill::id::ClientId { <rumormill::sim::client::Clients<Q, A>>::invoke(a0, a1, a2, a3) }
fn f416<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &mut rumormill::sim::client::Clients<Q, A>, a1: usize, a2: rumormill::sim::client::ClientResponse<A>, a3: rumormill::time::Time) -> bool { <rumormill::sim::client::Clients<Q, A>>::answer(a0, a1, a2, a3) }
fn f417<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &mut rumormill::sim::client::Clients<Q, A>, a1: usize, a2: rumormill::node::Rejection, a3: rumormill::time::Time) -> bool { <rumormill::sim::client::Clients<Q, A>>::end_as_unknown(a0, a1, a2, a3) }
fn f418<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &mut rumormill::sim::client::Clients<Q, A>, a1: usize, a2: rumormill::time::Time) -> bool { <rumormill::sim::client::Clients<Q, A>>::expire(a0, a1, a2) }
fn f419<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &rumormill::sim::client::Clients<Q, A>, a1: usize) -> bool { <rumormill::sim::client::Clients<Q, A>>::is_open(a0, a1) }
fn f420<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &mut rumormill::sim::client::Clients<Q, A>, a1: usize, a2: u64) { <rumormill::sim::client::Clients<Q, A>>::store_hash(a0, a1, a2) }
fn f421<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &rumormill::sim::client::Clients<Q, A>) -> impl Iterator<Item = u64> { <rumormill::sim::client::Clients<Q, A>>::hashes(a0) }
fn f422<'own, Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &'own rumormill::sim::client::Clients<Q, A>) -> &'own [rumormill::workload::Entry<Q, A>] { <rumormill::sim::client::Clients<Q, A>>::history(a0) }
fn f423(a0: &dyn rumormill::run::Protocol, a1: &rumormill::scenario::Scenario) -> Option<(rumormill::shrink::Reason, rumormill::run::Summary)> { <rumormill::shrink::Reason>::from_run(a0, a1) }
fn f424(a0: &rumormill::shrink::Reason, a1: &dyn rumormill::run::Protocol, a2: &rumormill::scenario::Scenario) -> bool { <rumormill::shrink::Reason>::is_reproduced_by(a0, a1, a2) }
fn f425(a0: &rumormill::shrink::Reason) -> bool { <rumormill::shrink::Reason>::keeps_connected(a0) }
fn f426(a0: rumormill::ratio::Chance) -> rumormill::ratio::ChanceThreshold { <rumormill::ratio::Chance>::threshold(a0) }
fn f427(a0: &str) -> Option<rumormill::service::Service> { <rumormill::service::Service>::from_name(a0) }
fn f428(a0: &rumormill::shrink::Shrinker) -> u64 { <rumormill::shrink::Shrinker>::decided_count(a0) }
fn f429<'own>(a0: &'own rumormill::value::ValueList) -> impl Iterator<Item = &'own [rumormill::Value]> { <rumormill::value::ValueList>::blocks(a0) }
fn f430<'own>(a0: &'own rumormill::figure::Times) -> &'own str { <rumormill::figure::Times>::name(a0) }
fn f431(a0: &mut rumormill::figure::Times, a1: usize) { <rumormill::figure::Times>::add_unfinished(a0, a1) }
fn f432(a0: &rumormill::figure::Times, a1: &str) -> Option<rumormill::figure::Metric> { <rumormill::figure::Times>::metric_by_name(a0, a1) }
const _: rumormill::time::Span = <rumormill::time::Span>::FOREVER;
const _: rumormill::time::Span = <rumormill::time::Span>::MAX_PARSED;
const fn f433(a0: &rumormill::time::Span) -> bool { <rumormill::time::Span>::is_zero(a0) }
fn f434(a0: &rumormill::scenario::links::Links, a1: &rumormill::id::Members) -> rumormill::topology::Layout { <rumormill::scenario::links::Links>::adjacency(a0, a1) }
fn f435(a0: &rumormill::scenario::links::Links, a1: &rumormill::id::NodeSet) -> rumormill::scenario::links::Links { <rumormill::scenario::links::Links>::without(a0, a1) }
fn f436<'a>(a0: &'a str) -> Option<rumormill::scenario::tested_program::TestedProgram<'a>> { <rumormill::scenario::tested_program::TestedProgram<'a>>::find(a0) }
fn f437<'a>(a0: &str) -> &str { <rumormill::scenario::tested_program::TestedProgram<'a>>::remove(a0) }
fn f438<'a>(a0: rumormill::scenario::tested_program::TestedProgram<'a>, a1: &str) -> String { <rumormill::scenario::tested_program::TestedProgram<'a>>::add_to(a0, a1) }
fn f439(a0: rumormill::topology::Topology, a1: u32) -> Vec<Vec<rumormill::NodeId>> { <rumormill::topology::Topology>::all_neighbours(a0, a1) }
fn f440(a0: rumormill::topology::Topology, a1: u32, a2: Option<u64>) -> Vec<Vec<rumormill::NodeId>> { <rumormill::topology::Topology>::all_neighbours_with_seed(a0, a1, a2) }
const fn f441(a0: rumormill::topology::Topology) -> bool { <rumormill::topology::Topology>::is_random(a0) }
fn f442(a0: rumormill::topology::Topology, a1: u32) -> Option<String> { <rumormill::topology::Topology>::validation_error(a0, a1) }
fn f443(a0: u64, a1: String) -> rumormill::node::Rejection { <rumormill::node::Rejection>::from_code(a0, a1) }
fn f444<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: rumormill::sim::Sim<'_, N, W>, a1: u64) -> rumormill::sim::Sim<'_, N, W> { <rumormill::sim::Sim<'_, N, W>>::most_at_one_instant(a0, a1) }
fn f445(a0: u64, a1: u64) -> rumormill::ratio::Quotient { <rumormill::ratio::Quotient>::from_fraction(a0, a1) }
const _: rumormill::run::Judgement = <rumormill::run::Judgement>::PASSES;
fn f446(a0: &rumormill::run::Summary, a1: &rumormill::scenario::Scenario) -> rumormill::run::Judgement { <rumormill::run::Judgement>::from_summary(a0, a1) }
fn f447(a0: &rumormill::workload::counter::ledger::Ledger, a1: rumormill::NodeId, a2: i64, a3: (rumormill::time::Time, rumormill::time::Time)) -> Option<(Option<rumormill::time::Span>, Option<rumormill::time::Span>)> { <rumormill::workload::counter::ledger::Ledger>::time_to_all(a0, a1, a2, a3) }
fn f448(a0: &rumormill::workload::counter::ledger::Ledger, a1: rumormill::NodeId, a2: i64, a3: (rumormill::time::Time, rumormill::time::Time), a4: &[(rumormill::NodeId, rumormill::time::Time)]) -> bool { <rumormill::workload::counter::ledger::Ledger>::was_wiped_before_replication(a0, a1, a2, a3, a4) }
fn f449(a0: &rumormill::workload::counter::ledger::Ledger, a1: rumormill::NodeId, a2: i64, a3: (rumormill::time::Time, rumormill::time::Time), a4: &rumormill::workload::DowntimeIndex) -> bool { <rumormill::workload::counter::ledger::Ledger>::is_lost(a0, a1, a2, a3, a4) }
fn f450<'own>(a0: &'own rumormill::scenario::document::Item, a1: &str) -> Option<&'own rumormill::scenario::document::Item> { <rumormill::scenario::document::Item>::child(a0, a1) }
fn f451(a0: &str, a1: &str, a2: &[&str]) -> rumormill::scenario::document::Misfit { <rumormill::scenario::document::Misfit>::unknown_name(a0, a1, a2) }
fn f452(a0: rumormill::scenario::document::Misfit, a1: &str) -> rumormill::scenario::document::Misfit { <rumormill::scenario::document::Misfit>::under_key(a0, a1) }
fn f453(a0: rumormill::scenario::document::Misfit, a1: impl Into<String>) -> rumormill::scenario::document::Misfit { <rumormill::scenario::document::Misfit>::with_position(a0, a1) }
const fn f454(a0: &rumormill::id::Members) -> u32 { <rumormill::id::Members>::id_count(a0) }
const fn f455(a0: &rumormill::id::Members) -> u32 { <rumormill::id::Members>::majority(a0) }
const fn f456(a0: &rumormill::id::Members) -> u32 { <rumormill::id::Members>::present_count(a0) }
fn f457(a0: &impl serde::ser::Serialize) -> Result<rumormill::Value, rumormill::value::ValueError> { <rumormill::Value>::from_serialize(a0) }
fn f458(a0: &rumormill::Value, a1: &rumormill::Value) -> bool { <rumormill::Value>::is_confusable_with(a0, a1) }
fn f459(a0: &rumormill::Value) -> Option<usize> { <rumormill::Value>::as_index(a0) }
fn f460(a0: &rumormill::Value) -> Option<u64> { <rumormill::Value>::number(a0) }
fn f461(a0: &rumormill::Value) -> String { <rumormill::Value>::to_short_text(a0) }
fn f462(a0: &rumormill::Value) -> usize { <rumormill::Value>::size(a0) }
fn f463<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &rumormill::scenario::Scenario, a1: &rumormill::scenario::document::Document) -> Result<rumormill::scenario::Scenario, rumormill::scenario::document::Misfit> { <rumormill::scenario::Scenario>::validate_and_fill_defaults::<N>(a0, a1) }
fn f464<N: rumormill::node::Node>(a0: rumormill::sim::Setup<N>, a1: &[rumormill::NodeId]) -> rumormill::sim::Setup<N> { <rumormill::sim::Setup<N>>::among(a0, a1) }
fn f465(a0: rumormill::stdio::Stdio, a1: &'static dyn rumormill::stdio::Aside) -> rumormill::stdio::Stdio { <rumormill::stdio::Stdio>::with_extra_handler(a0, a1) }
fn f466(a0: &rumormill::stdio::Stdio) -> u64 { <rumormill::stdio::Stdio>::skipped_lines(a0) }
fn f467<'own>(a0: &'own rumormill::stdio::Stdio) -> Option<&'own rumormill::wire::Stranded> { <rumormill::stdio::Stdio>::serialization_error(a0) }
fn f468(a0: &mut rumormill::stdio::Stdio) { <rumormill::stdio::Stdio>::skip_long_line(a0) }
fn f469<N: rumormill::node::Node>(a0: rumormill::sim::Setup<N>, a1: &[rumormill::NodeId]) -> rumormill::sim::Setup<N> { <rumormill::sim::Setup<N>>::with_node_ids(a0, a1) }
fn f470<'a>(a0: &'a dyn rumormill::run::Protocol, a1: &str, a2: &rumormill::scenario::Scenario) -> Option<rumormill::shrink::Reference<'a>> { <rumormill::shrink::Reference<'a>>::new(a0, a1, a2) }
fn f471<'a>(a0: &rumormill::shrink::Reference<'a>, a1: &rumormill::scenario::Scenario) -> bool { <rumormill::shrink::Reference<'a>>::passes(a0, a1) }
fn f472(a0: rumormill::watch::lanes::Lanes<'_>, a1: &rumormill::id::Members) -> String { <rumormill::watch::lanes::Lanes<'_>>::tell(a0, a1) }
fn f473(a0: &mut rumormill::rng::Stream) -> u64 { <rumormill::rng::Stream>::next_word(a0) }
fn f474(a0: &mut rumormill::rng::Stream, a1: rumormill::time::Span, a2: rumormill::ratio::Rate) -> rumormill::time::Span { <rumormill::rng::Stream>::weibull(a0, a1, a2) }
fn f475(a0: &rumormill::watch::recording::Recording, a1: &rumormill::id::Members) -> rumormill::watch::recording::spread::Spread { <rumormill::watch::recording::spread::Spread>::from_recording(a0, a1) }
fn f476(a0: u64) -> Option<rumormill::node::ErrorCode> { <rumormill::node::ErrorCode>::from_number(a0) }
fn f477(a0: &rumormill::figure::Figure) -> String { <rumormill::figure::Figure>::display_name(a0) }
fn f478<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'_, N, W>) -> rumormill::sim::Digest { <rumormill::sim::Sim<'_, N, W>>::final_digest(a0) }
fn f479<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'_, N, W>) -> rumormill::sim::DiskCounters { <rumormill::sim::Sim<'_, N, W>>::disk_counters(a0) }
fn f480<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'_, N, W>) -> Option<(rumormill::NodeId, &'static str)> { <rumormill::sim::Sim<'_, N, W>>::running_handler(a0) }
fn f481<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'_, N, W>) -> &'own [u64] { <rumormill::sim::Sim<'_, N, W>>::drops_by_fault(a0) }
fn f482<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'_, N, W>) -> &'own W { <rumormill::sim::Sim<'_, N, W>>::collector(a0) }
fn f483<'a, N: rumormill::node::Node, W>(a0: rumormill::sim::Sim<'a, N, W>) -> rumormill::sim::Sim<'a, N, W> { <rumormill::sim::Sim<'a, N, W>>::check_serialization(a0) }
fn f484<'a, N: rumormill::node::Node, W>(a0: rumormill::sim::Sim<'a, N, W>, a1: rumormill::sim::SerializationCheck) -> rumormill::sim::Sim<'a, N, W> { <rumormill::sim::Sim<'a, N, W>>::with_serialization_check(a0, a1) }
fn f485<'a, N: rumormill::node::Node, W>(a0: &rumormill::sim::Sim<'a, N, W>) -> rumormill::sim::SerializationCheck { <rumormill::sim::Sim<'a, N, W>>::serialization_check(a0) }
fn f486(a0: &rumormill::workload::load::Load) -> f64 { <rumormill::workload::load::Load>::expected_operation_count(a0) }
fn f487(a0: &rumormill::workload::load::Load) -> Option<(&'static str, String)> { <rumormill::workload::load::Load>::validation_error(a0) }
const fn f488(a0: f64) -> rumormill::epidemic::estimate::Estimate { <rumormill::epidemic::estimate::Estimate>::certain(a0) }
fn f489(a0: rumormill::epidemic::estimate::Estimate, a1: f64, a2: f64) -> rumormill::epidemic::estimate::Estimate { <rumormill::epidemic::estimate::Estimate>::shift_and_divide(a0, a1, a2) }
fn f490<T: Copy>(a0: &mut rumormill::sim::queue::Queue<T>) -> Option<impl Iterator<Item = T>> { <rumormill::sim::queue::Queue<T>>::take_prefetch_batch(a0) }
fn f491<T>(a0: &mut rumormill::sim::backlog::Backlogs<T>, a1: rumormill::NodeId) { <rumormill::sim::backlog::Backlogs<T>>::open_queue(a0, a1) }
fn f492<T>(a0: &rumormill::sim::backlog::Backlogs<T>, a1: rumormill::NodeId) -> bool { <rumormill::sim::backlog::Backlogs<T>>::is_killed(a0, a1) }
fn f493<'own, T>(a0: &'own mut rumormill::sim::backlog::Backlogs<T>, a1: rumormill::NodeId, a2: usize) -> Option<&'own mut Vec<T>> { <rumormill::sim::backlog::Backlogs<T>>::queue(a0, a1, a2) }
fn f494<T>(a0: &mut rumormill::sim::backlog::Backlogs<T>, a1: rumormill::NodeId) -> Vec<T> { <rumormill::sim::backlog::Backlogs<T>>::close_queue(a0, a1) }
fn f495<'a, T>(a0: &'a rumormill::sim::backlog::Backlogs<T>, a1: &mut dyn FnMut(rumormill::NodeId, &'a T)) { <rumormill::sim::backlog::Backlogs<T>>::for_each(a0, a1) }
fn f496<T>(a0: &mut rumormill::sim::backlog::Backlogs<T>, a1: rumormill::NodeId) { <rumormill::sim::backlog::Backlogs<T>>::suspend(a0, a1) }
fn f497<T>(a0: &mut rumormill::sim::backlog::Backlogs<T>, a1: rumormill::NodeId) { <rumormill::sim::backlog::Backlogs<T>>::resume(a0, a1) }
fn f498<T>(a0: &mut rumormill::sim::backlog::Backlogs<T>, a1: rumormill::NodeId) -> bool { <rumormill::sim::backlog::Backlogs<T>>::try_admit(a0, a1) }
fn f499(a0: &rumormill::scenario::expect::Bound, a1: rumormill::figure::Metric) -> bool { <rumormill::scenario::expect::Bound>::is_satisfied_by(a0, a1) }
fn f500(a0: &rumormill::scenario::expect::Bound, a1: &str, a2: rumormill::figure::Unit) -> Option<String> { <rumormill::scenario::expect::Bound>::validation_error(a0, a1, a2) }
const _: rumormill::ratio::ChanceThreshold = <rumormill::ratio::ChanceThreshold>::NONE;
const fn f501(a0: rumormill::ratio::ChanceThreshold, a1: u64) -> bool { <rumormill::ratio::ChanceThreshold>::happens(a0, a1) }
fn f502(a0: rumormill::run::Summary, a1: impl FnOnce() -> bool) -> rumormill::run::Summary { <rumormill::run::Summary>::check_endless_messages(a0, a1) }
fn f503(a0: rumormill::run::Summary, a1: &rumormill::scenario::Scenario) -> rumormill::run::Summary { <rumormill::run::Summary>::with_run_warnings(a0, a1) }
fn f504(a0: rumormill::run::Summary, a1: u64, a2: &rumormill::scenario::Scenario) -> rumormill::run::Summary { <rumormill::run::Summary>::with_warnings(a0, a1, a2) }
fn f505<'a>(a0: u32, a1: Option<std::sync::Arc<rumormill::sim::regions::RegionLinks>>, a2: Option<&'a mut dyn rumormill::sim::Onlooker>) -> rumormill::watch::traffic::Traffic<'a> { <rumormill::watch::traffic::Traffic<'a>>::new(a0, a1, a2) }
fn f506<'a>(a0: rumormill::watch::traffic::Traffic<'a>, a1: rumormill::value::ValueSizes) -> rumormill::watch::traffic::Traffic<'a> { <rumormill::watch::traffic::Traffic<'a>>::with_value_sizes(a0, a1) }
fn f507<'a>(a0: rumormill::watch::traffic::Traffic<'a>) -> rumormill::watch::traffic::ByteTotals { <rumormill::watch::traffic::Traffic<'a>>::finish(a0) }
fn f508(a0: &rumormill::hash::WordHasher, a1: &rumormill::hash::WordHasher) -> rumormill::hash::DualHasher { <rumormill::hash::Words<(u64, u64)>>::new(a0, a1) }
fn f509(a0: &rumormill::hash::Words<(u64, u64)>) -> (u64, u64) { <rumormill::hash::Words<(u64, u64)>>::finish_both(a0) }
fn f510(a0: &rumormill::sim::fault::Fault, a1: &rumormill::id::Members) -> Option<(String, String)> { <rumormill::sim::fault::Fault>::validation_error(a0, a1) }
fn f511(a0: &rumormill::sim::fault::FaultKind) -> &'static str { <rumormill::sim::fault::FaultKind>::description(a0) }
fn f512(a0: rumormill::topology::Topology, a1: &rumormill::id::Members, a2: Option<u64>) -> rumormill::topology::Layout { <rumormill::topology::Layout>::with_seed(a0, a1, a2) }
fn f513(a0: &[[rumormill::NodeId; 2]], a1: &rumormill::id::Members) -> rumormill::topology::Layout { <rumormill::topology::Layout>::from_links(a0, a1) }
fn f514(a0: &rumormill::topology::Layout, a1: &[rumormill::NodeId], a2: u32) -> rumormill::topology::Layout { <rumormill::topology::Layout>::renamed(a0, a1, a2) }
fn f515(a0: rumormill::NodeId, a1: Vec<rumormill::NodeId>) -> rumormill::topology::Layout { <rumormill::topology::Layout>::for_node(a0, a1) }
fn f516<'own>(a0: &'own rumormill::topology::Layout, a1: rumormill::NodeId) -> Option<&'own [rumormill::NodeId]> { <rumormill::topology::Layout>::neighbours_of(a0, a1) }
fn f517(a0: &rumormill::sim::fault::Fault, a1: rumormill::time::Time) -> (rumormill::time::Time, rumormill::time::Time) { <rumormill::sim::fault::Fault>::period(a0, a1) }
fn f518(a0: rumormill::sim::fault::Fault, a1: impl Fn(rumormill::NodeId) -> rumormill::NodeId) -> rumormill::sim::fault::Fault { <rumormill::sim::fault::Fault>::map_nodes(a0, a1) }
fn f519(a0: &rumormill::sim::fault::Fault) -> bool { <rumormill::sim::fault::Fault>::is_cut(a0) }
fn f520<'own>(a0: &'own rumormill::sim::fault::Fault) -> Option<&'own rumormill::id::NodeSet> { <rumormill::sim::fault::Fault>::permanently_down(a0) }
fn f521<'own>(a0: &'own rumormill::sim::fault::Fault) -> Option<&'own rumormill::id::NodeSet> { <rumormill::sim::fault::Fault>::hosts(a0) }
fn f522(a0: &rumormill::protocol::gossipsub::GossipSub) -> impl Iterator<Item = rumormill::NodeId> { <rumormill::protocol::gossipsub::GossipSub>::mesh(a0) }
fn f523(a0: u64, a1: Option<rumormill::rng::Reseed>, a2: &str) -> rumormill::rng::DomainKeys { <rumormill::rng::DomainKeys>::new(a0, a1, a2) }
fn f524(a0: &mut rumormill::rng::DomainKeys, a1: rumormill::rng::Reseed, a2: &str) { <rumormill::rng::DomainKeys>::reseed(a0, a1, a2) }
fn f525(a0: rumormill::rng::DomainKeys, a1: rumormill::time::Time) -> rumormill::rng::Key { <rumormill::rng::DomainKeys>::key_at(a0, a1) }
fn f526<'a>(a0: &rumormill::workload::Facts<'a>) -> Vec<(rumormill::NodeId, rumormill::time::Time)> { <rumormill::workload::Facts<'a>>::permanently_down(a0) }
fn f527<'a>(a0: &rumormill::workload::Facts<'a>, a1: &rumormill::workload::DowntimeIndex, a2: rumormill::NodeId, a3: rumormill::time::Time) -> bool { <rumormill::workload::Facts<'a>>::is_in_grace(a0, a1, a2, a3) }
fn f528<'a>(a0: &rumormill::workload::Facts<'a>, a1: &str) -> String { <rumormill::workload::Facts<'a>>::forgiveness_reason(a0, a1) }
fn f529(a0: &rumormill::explore::Part) -> bool { <rumormill::explore::Part>::is_complete(a0) }
const fn f530(a0: &rumormill::sim::Counters) -> u64 { <rumormill::sim::Counters>::lost_at_random(a0) }
fn f531<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::once(a0) }
fn f532<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: impl Into<rumormill::sim::network::Latency>) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::sync_time(a0, a1) }
fn f533<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: impl Into<rumormill::sim::network::Latency>) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::pair_latency(a0, a1) }
fn f534<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: rumormill::cluster::Bandwidth) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::bandwidth(a0, a1) }
fn f535<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: rumormill::ByteSize) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::longest(a0, a1) }
fn f536<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: rumormill::cluster::NodeGroup) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::group(a0, a1) }
fn f537<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: impl Into<rumormill::cluster::Distribution<rumormill::ByteSize>>) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::size(a0, a1) }
fn f538<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: rumormill::cluster::TopologySeed) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::topology_seed(a0, a1) }
fn f539(a0: &rumormill::sim::network::LinkChange, a1: &rumormill::id::Members) -> rumormill::sim::network::Override { <rumormill::sim::network::Override>::new(a0, a1) }
fn f540<'own, N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &'own rumormill::cluster::Cluster<N>) -> rumormill::node::View<'own, N> { <rumormill::cluster::Cluster<N>>::view(a0) }
fn f541<N: rumormill::node::Node<Workload: rumormill::workload::Workload>, T>(a0: &mut rumormill::cluster::Cluster<N>, a1: rumormill::time::Span, a2: impl Fn(&rumormill::cluster::Cluster<N>) -> Option<T>) -> Result<T, rumormill::cluster::ConditionNotMet> { <rumormill::cluster::Cluster<N>>::wait_for::<T>(a0, a1, a2) }
fn f542(a0: &mut rumormill::epidemic::estimate::Moments, a1: u64) { <rumormill::epidemic::estimate::Moments>::add(a0, a1) }
fn f543(a0: &mut rumormill::epidemic::estimate::Moments, a1: u64, a2: u64) { <rumormill::epidemic::estimate::Moments>::add_repeated(a0, a1, a2) }
fn f544(a0: &mut rumormill::epidemic::estimate::Moments, a1: rumormill::epidemic::estimate::Moments) { <rumormill::epidemic::estimate::Moments>::merge(a0, a1) }
fn f545(a0: rumormill::epidemic::estimate::Moments) -> Option<rumormill::epidemic::estimate::Estimate> { <rumormill::epidemic::estimate::Moments>::estimate(a0) }
fn f546(a0: rumormill::strategy::Storms) -> rumormill::strategy::Storms { <rumormill::strategy::Storms>::once(a0) }
fn f547<N: rumormill::node::Node>(a0: &mut rumormill::node::Context<'_, N>, a1: &<N as rumormill::node::Node>::Durable) { <rumormill::node::Context<'_, N>>::sync(a0, a1) }
fn f548<N: rumormill::node::Node>(a0: &mut rumormill::node::Context<'_, N>, a1: &<N as rumormill::node::Node>::Durable, a2: <N as rumormill::node::Node>::Timer) { <rumormill::node::Context<'_, N>>::start_sync(a0, a1, a2) }
fn f549(a0: &mut rumormill::watch::recording::Names, a1: &str) -> u16 { <rumormill::watch::recording::Names>::intern(a0, a1) }
fn f550(a0: &mut rumormill::watch::recording::Names, a1: usize, a2: &str, a3: &str) -> u16 { <rumormill::watch::recording::Names>::intern_bounded(a0, a1, a2, a3) }
const _: rumormill::ratio::Rate = <rumormill::ratio::Rate>::ONE;
fn f551(a0: rumormill::ratio::Rate, a1: rumormill::time::Span) -> rumormill::time::Span { <rumormill::ratio::Rate>::to_local_span(a0, a1) }
fn f552(a0: rumormill::ratio::Rate, a1: rumormill::time::Span) -> rumormill::time::Span { <rumormill::ratio::Rate>::to_real_span(a0, a1) }
const fn f553(a0: rumormill::ratio::Rate) -> f64 { <rumormill::ratio::Rate>::as_f64(a0) }
fn f554(a0: rumormill::sim::network::Latency) -> Option<String> { <rumormill::sim::network::Latency>::validation_error(a0) }
fn f555<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &mut rumormill::sim::Sim<'_, N, W>, a1: rumormill::time::Time) -> bool { <rumormill::sim::Sim<'_, N, W>>::process_next(a0, a1) }
fn f556<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &mut rumormill::sim::Sim<'_, N, W>, a1: impl FnMut(&rumormill::sim::Sim<'_, N, W>) -> bool) -> Option<rumormill::sim::Stop> { <rumormill::sim::Sim<'_, N, W>>::run_with_checks(a0, a1) }
fn f557<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &mut rumormill::sim::Sim<'_, N, W>, a1: rumormill::workload::Operation<rumormill::node::RequestOf<N>>) -> usize { <rumormill::sim::Sim<'_, N, W>>::add_operation(a0, a1) }
fn f558<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'_, N, W>, a1: usize) -> Option<&'own rumormill::workload::Entry<rumormill::node::RequestOf<N>, rumormill::node::ResponseOf<N>>> { <rumormill::sim::Sim<'_, N, W>>::operation(a0, a1) }
fn f559<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'_, N, W>) -> &'own [rumormill::workload::Operation<rumormill::node::RequestOf<N>>] { <rumormill::sim::Sim<'_, N, W>>::operations(a0) }
fn f560<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &mut rumormill::sim::Sim<'_, N, W>, a1: rumormill::time::Time, a2: rumormill::sim::fault::FaultKind) -> usize { <rumormill::sim::Sim<'_, N, W>>::add_fault(a0, a1, a2) }
fn f561<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &mut rumormill::sim::Sim<'_, N, W>, a1: usize, a2: rumormill::time::Time) { <rumormill::sim::Sim<'_, N, W>>::end_fault_at(a0, a1, a2) }
fn f562<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'_, N, W>) -> rumormill::sim::fault::FaultHistory<'own> { <rumormill::sim::Sim<'_, N, W>>::fault_history(a0) }
fn f563<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'_, N, W>) -> &'own [rumormill::sim::fault::Fault] { <rumormill::sim::Sim<'_, N, W>>::faults(a0) }
fn f564<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'_, N, W>) -> Vec<(rumormill::time::Time, rumormill::sim::Passage, &'own <N as rumormill::node::Node>::Message)> { <rumormill::sim::Sim<'_, N, W>>::in_flight(a0) }
fn f565<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'_, N, W>, a1: rumormill::NodeId) -> Vec<(rumormill::time::Time, <N as rumormill::node::Node>::Timer)> { <rumormill::sim::Sim<'_, N, W>>::timers(a0, a1) }
fn f566(a0: rumormill::sim::network::Profile, a1: u32) -> Option<rumormill::sim::deliverer::Deliverers> { <rumormill::sim::deliverer::Deliverers>::for_profile(a0, a1) }
fn f567(a0: &rumormill::sim::deliverer::Deliverers, a1: rumormill::service::Service) -> rumormill::NodeId { <rumormill::sim::deliverer::Deliverers>::service_queue_id(a0, a1) }
fn f568(a0: &mut rumormill::sim::deliverer::Deliverers, a1: rumormill::NodeId, a2: rumormill::time::Time, a3: rumormill::sim::deliverer::DeliveryItem) -> bool { <rumormill::sim::deliverer::Deliverers>::enqueue(a0, a1, a2, a3) }
fn f569(a0: &mut rumormill::sim::deliverer::Deliverers, a1: rumormill::NodeId) -> Option<(rumormill::time::Time, rumormill::sim::deliverer::DeliveryItem)> { <rumormill::sim::deliverer::Deliverers>::next(a0, a1) }
fn f570(a0: &mut rumormill::sim::deliverer::Deliverers, a1: rumormill::NodeId, a2: rumormill::sim::deliverer::DeliveryItem) { <rumormill::sim::deliverer::Deliverers>::hold(a0, a1, a2) }
fn f571(a0: &mut rumormill::sim::deliverer::Deliverers, a1: rumormill::NodeId) -> rumormill::sim::deliverer::DeliveryItem { <rumormill::sim::deliverer::Deliverers>::take_held(a0, a1) }
fn f572(a0: &mut rumormill::explore::Found, a1: u32) { <rumormill::explore::Found>::mark_incomplete(a0, a1) }
fn f573(a0: &rumormill::explore::Found) -> Option<u32> { <rumormill::explore::Found>::survived_depth(a0) }
fn f574(a0: rumormill::explore::Found) -> rumormill::explore::Found { <rumormill::explore::Found>::without_excess_levels(a0) }
fn f575(a0: &rumormill::explore::Found) -> bool { <rumormill::explore::Found>::has_answer(a0) }
fn f576(a0: &rumormill::explore::Found) -> bool { <rumormill::explore::Found>::is_finished(a0) }
fn f577(a0: &rumormill::explore::Found) -> Option<rumormill::explore::Empty> { <rumormill::explore::Found>::vacuous_reason(a0) }
fn f578(a0: &rumormill::explore::Found) -> bool { <rumormill::explore::Found>::is_complete(a0) }
fn f579<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &mut rumormill::sim::Sim<'_, N, W>, a1: u64) -> bool { <rumormill::sim::Sim<'_, N, W>>::sends_forever(a0, a1) }
fn f580(a0: rumormill::watch::transcript::Window) -> rumormill::watch::recording::Recorder { <rumormill::watch::recording::Recorder>::for_page(a0) }
fn f581(a0: rumormill::run::Summary, a1: Option<rumormill::watch::traffic::Traffic<'_>>, a2: &rumormill::scenario::Scenario) -> rumormill::run::Summary { <rumormill::run::Summary>::with_traffic(a0, a1, a2) }
fn f582(a0: &rumormill::workload::set_full::SetFull) -> rumormill::workload::set_full::Quantiles { <rumormill::workload::set_full::SetFull>::stable_latencies(a0) }
fn f583(a0: &rumormill::workload::set_full::SetFull) -> rumormill::workload::set_full::Quantiles { <rumormill::workload::set_full::SetFull>::lost_latencies(a0) }
fn f584<T: std::hash::Hash>(a0: &T) -> rumormill::node::Source { <rumormill::node::Source>::timer::<T>(a0) }
const fn f585(a0: rumormill::node::Source) -> u64 { <rumormill::node::Source>::to_seed_word(a0) }
fn f586(a0: String) -> rumormill::process::Body { <rumormill::process::Body>::new(a0) }
fn f587<'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: rumormill::sim::Sim<'a, N, W>, a1: &'a mut dyn rumormill::sim::Onlooker) -> rumormill::sim::Sim<'a, N, W> { <rumormill::sim::Sim<'a, N, W>>::with_observer(a0, a1) }
fn f588<'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: rumormill::sim::Sim<'a, N, W>) -> rumormill::sim::Sim<'a, N, W> { <rumormill::sim::Sim<'a, N, W>>::without_digest(a0) }
fn f589<'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: rumormill::sim::Sim<'a, N, W>, a1: u64) -> rumormill::sim::Sim<'a, N, W> { <rumormill::sim::Sim<'a, N, W>>::with_livelock_threshold(a0, a1) }
fn f590<'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &mut rumormill::sim::Sim<'a, N, W>) { <rumormill::sim::Sim<'a, N, W>>::start_nodes(a0) }
fn f591<__S>(a0: &rumormill::protocol::gossipsub::Config, a1: __S) -> Result<<__S as serde::ser::Serializer>::Ok, <__S as serde::ser::Serializer>::Error> where __S: serde::ser::Serializer { <rumormill::protocol::gossipsub::Config>::serialize::<__S>(a0, a1) }
fn f592(a0: &mut rumormill::ValueSet, a1: &rumormill::Value) -> (u32, bool) { <rumormill::ValueSet>::insert_cloned(a0, a1) }
fn f593<'own>(a0: &'own rumormill::ValueSet, a1: u32) -> Option<&'own rumormill::Value> { <rumormill::ValueSet>::nth(a0, a1) }
fn f594(a0: &mut rumormill::ValueSet, a1: u64) -> Vec<u64> { <rumormill::ValueSet>::bucket_sums(a0, a1) }
fn f595<T>(a0: &mut rumormill::ValueSet, a1: u64, a2: impl FnOnce(&[u64]) -> T) -> T { <rumormill::ValueSet>::with_sums::<T>(a0, a1, a2) }
fn f596<'own>(a0: &'own mut rumormill::ValueSet, a1: u64, a2: &[u64]) -> Vec<(u64, &'own rumormill::Value)> { <rumormill::ValueSet>::values_in_buckets(a0, a1, a2) }
fn f597(a0: &mut rumormill::ValueSet, a1: u64, a2: &[u64]) -> Vec<u64> { <rumormill::ValueSet>::fingerprints_in(a0, a1, a2) }
fn f598(a0: &mut rumormill::ValueSet, a1: u64, a2: &[u64], a3: &[u64]) -> (Vec<rumormill::Value>, Vec<u64>) { <rumormill::ValueSet>::diff_buckets(a0, a1, a2, a3) }
fn f599(a0: &mut rumormill::ValueSet, a1: &[u64]) -> Vec<rumormill::Value> { <rumormill::ValueSet>::values_with_fingerprints(a0, a1) }
fn f600(a0: &rumormill::watch::recording::Recording) -> rumormill::watch::recording::Observations { <rumormill::watch::recording::Observations>::from_recording(a0) }
fn f601(a0: &rumormill::watch::recording::Observations) -> Option<rumormill::workload::time_to_all::Idle> { <rumormill::watch::recording::Observations>::idle(a0) }
fn f602<E>(a0: &rumormill::watch::recording::Observations, a1: &mut impl rumormill::workload::Witness<E>) { <rumormill::watch::recording::Observations>::replay::<E>(a0, a1) }
fn f603(a0: rumormill::time::Time) -> rumormill::workload::time_to_all::Arrivals { <rumormill::workload::time_to_all::Arrivals>::new(a0) }
fn f604(a0: &mut rumormill::workload::time_to_all::Arrivals, a1: rumormill::time::Time, a2: rumormill::time::Time) { <rumormill::workload::time_to_all::Arrivals>::record_arrival(a0, a1, a2) }
fn f605(a0: &rumormill::workload::time_to_all::Arrivals, a1: rumormill::time::Time, a2: u32) -> Option<rumormill::time::Span> { <rumormill::workload::time_to_all::Arrivals>::time_to_all(a0, a1, a2) }
fn f606(a0: &rumormill::workload::Facts<'_>) -> Vec<(rumormill::NodeId, rumormill::time::Time)> { <rumormill::workload::Facts<'_>>::gone(a0) }
fn f607(a0: &rumormill::scenario::regions::Regions) -> rumormill::scenario::regions::Regions { <rumormill::scenario::regions::Regions>::to_deterministic(a0) }
fn f608(a0: &rumormill::scenario::regions::Regions, a1: &dyn Fn(rumormill::NodeId) -> bool) -> Vec<(String, rumormill::id::NodeSet)> { <rumormill::scenario::regions::Regions>::with_nodes(a0, a1) }
fn f609<'own>(a0: &'own rumormill::scenario::regions::Regions) -> Vec<&'own str> { <rumormill::scenario::regions::Regions>::names(a0) }
fn f610(a0: &rumormill::scenario::regions::Regions, a1: &rumormill::id::NodeSet) -> Option<rumormill::scenario::regions::Regions> { <rumormill::scenario::regions::Regions>::without(a0, a1) }
fn f611(a0: &rumormill::scenario::regions::Regions, a1: &rumormill::id::Members) -> Option<rumormill::NodeId> { <rumormill::scenario::regions::Regions>::first_unassigned(a0, a1) }
fn f612(a0: &rumormill::scenario::regions::Regions, a1: u32) -> rumormill::sim::regions::RegionLinks { <rumormill::scenario::regions::Regions>::links(a0, a1) }
fn f613(a0: &rumormill::scenario::regions::Regions, a1: &str) -> String { <rumormill::scenario::regions::Regions>::name_nodes(a0, a1) }
const _: rumormill::ByteSize = <rumormill::ByteSize>::MAX;
const fn f614(a0: u64) -> rumormill::ByteSize { <rumormill::ByteSize>::from_bytes(a0) }
const fn f615(a0: rumormill::ByteSize) -> u64 { <rumormill::ByteSize>::as_bytes(a0) }
fn f616(a0: impl IntoIterator<Item = rumormill::NodeId>, a1: u32) -> rumormill::sim::network::NodeBits { <rumormill::sim::network::NodeBits>::from_nodes(a0, a1) }
fn f617(a0: &rumormill::sim::network::NodeBits, a1: rumormill::NodeId) -> bool { <rumormill::sim::network::NodeBits>::contains(a0, a1) }
fn f618(a0: &rumormill::sim::deviations::Deviation) -> rumormill::sim::deviations::Decided { <rumormill::sim::deviations::Deviation>::injection_point(a0) }
fn f619(a0: rumormill::sim::deviations::Deviation, a1: impl Fn(rumormill::time::Time) -> rumormill::time::Time) -> rumormill::sim::deviations::Deviation { <rumormill::sim::deviations::Deviation>::map_times(a0, a1) }
fn f620(a0: &rumormill::sim::deviations::Deviation) -> bool { <rumormill::sim::deviations::Deviation>::affects_message(a0) }
fn f621(a0: &rumormill::sim::deviations::Deviation) -> impl Iterator<Item = rumormill::NodeId> { <rumormill::sim::deviations::Deviation>::nodes(a0) }
fn f622(a0: &rumormill::sim::deviations::Deviation, a1: &rumormill::id::Members) -> Option<(String, String)> { <rumormill::sim::deviations::Deviation>::validation_error(a0, a1) }
fn f623(a0: &[(rumormill::NodeId, rumormill::time::Time)]) -> rumormill::workload::DowntimeIndex { <rumormill::workload::DowntimeIndex>::new(a0) }
fn f624(a0: &rumormill::workload::DowntimeIndex, a1: rumormill::NodeId, a2: rumormill::time::Time) -> Option<rumormill::time::Time> { <rumormill::workload::DowntimeIndex>::next_outage(a0, a1, a2) }
const fn f625(a0: rumormill::wire::SendFailure) -> &'static str { <rumormill::wire::SendFailure>::describe(a0) }
fn f626(a0: u32, a1: impl IntoIterator<Item = rumormill::explore::Kind>) -> rumormill::explore::Bounds { <rumormill::explore::Bounds>::new(a0, a1) }
fn f627<'a, N: rumormill::node::Node>(a0: &'a <N as rumormill::node::Node>::Config, a1: rumormill::node::HandlerEnv<'a>, a2: &'a mut rumormill::node::Outbox<N>) -> rumormill::node::Context<'a, N> { <rumormill::node::Context<'a, N>>::new(a0, a1, a2) }
fn f628<'a, N: rumormill::node::Node>(a0: &rumormill::node::Context<'a, N>) -> rumormill::time::Time { <rumormill::node::Context<'a, N>>::host_time(a0) }
fn f629<'a, N: rumormill::node::Node>(a0: &rumormill::node::Context<'a, N>) -> rumormill::node::Source { <rumormill::node::Context<'a, N>>::source(a0) }
fn f630<'a, N: rumormill::node::Node>(a0: &rumormill::node::Context<'a, N>, a1: &rumormill::Value) -> rumormill::ByteSize { <rumormill::node::Context<'a, N>>::size_of(a0, a1) }
fn f631(a0: &rumormill::workload::txn::config::Config) -> Option<(&'static str, String)> { <rumormill::workload::txn::config::Config>::validation_error(a0) }
fn f632(a0: &rumormill::watch::disks::Disks<'_>) -> bool { <rumormill::watch::disks::Disks<'_>>::all_gone(a0) }
fn f633(a0: &rumormill::sim::fault::Nemesis, a1: rumormill::time::Span, a2: u32) -> f64 { <rumormill::sim::fault::Nemesis>::expected_for(a0, a1, a2) }
fn f634(a0: &rumormill::sim::fault::Nemesis, a1: rumormill::time::Span) -> f64 { <rumormill::sim::fault::Nemesis>::expected_fault_count(a0, a1) }
fn f635(a0: &rumormill::sim::fault::Nemesis) -> Option<(String, String)> { <rumormill::sim::fault::Nemesis>::validation_error(a0) }
fn f636(a0: &rumormill::explore::Explorer<'_>) -> usize { <rumormill::explore::Explorer<'_>>::ways(a0) }
fn f637(a0: &rumormill::why::Instants, a1: rumormill::time::Time, a2: isize) -> rumormill::time::Time { <rumormill::why::Instants>::step_from(a0, a1, a2) }
fn f638<'a>(a0: &rumormill::watch::disks::Disks<'a>) -> bool { <rumormill::watch::disks::Disks<'a>>::has_lost_all_copies(a0) }
fn f639<W: rumormill::workload::Workload>(a0: &rumormill::scenario::Scenario) -> <W as rumormill::workload::Workload>::Config { <rumormill::scenario::Scenario>::workload_config::<W>(a0) }
fn f640<W: rumormill::workload::Workload>(a0: &rumormill::scenario::Scenario) -> rumormill::scenario::draw::ClientSchedule<<W as rumormill::node::Interface>::Request> { <rumormill::scenario::Scenario>::client_schedule::<W>(a0) }
fn f641<N: rumormill::node::Node>(a0: &rumormill::scenario::Scenario, a1: <N as rumormill::node::Node>::Config, a2: rumormill::scenario::draw::ClientSchedule<rumormill::node::RequestOf<N>>) -> rumormill::sim::Setup<N> { <rumormill::scenario::Scenario>::setup_for::<N>(a0, a1, a2) }
fn f642<'a>(a0: &rumormill::explore::Explorer<'a>) -> usize { <rumormill::explore::Explorer<'a>>::single_deviation_count(a0) }
fn f643(a0: &rumormill::workload::deliveries::Track, a1: rumormill::NodeId) -> bool { <rumormill::workload::deliveries::Track>::has_reached(a0, a1) }
fn f644(a0: &rumormill::sim::network::NetworkConfig, a1: rumormill::sim::network::Profile, a2: &rumormill::id::Members, a3: u64, a4: Option<rumormill::rng::Reseed>) -> rumormill::sim::network::Network { <rumormill::sim::network::Network>::new(a0, a1, a2, a3, a4) }
fn f645(a0: &mut rumormill::sim::network::Network, a1: rumormill::sim::network::FaultIndex, a2: rumormill::sim::network::Cut) { <rumormill::sim::network::Network>::begin_cut(a0, a1, a2) }
fn f646(a0: &mut rumormill::sim::network::Network, a1: rumormill::sim::network::FaultIndex, a2: rumormill::sim::network::Override) { <rumormill::sim::network::Network>::begin_override(a0, a1, a2) }
fn f647(a0: &mut rumormill::sim::network::Network, a1: rumormill::sim::network::FaultIndex) { <rumormill::sim::network::Network>::end_fault(a0, a1) }
fn f648(a0: &rumormill::sim::network::Network, a1: rumormill::NodeId, a2: rumormill::NodeId) -> Option<rumormill::sim::network::FaultIndex> { <rumormill::sim::network::Network>::cutting_fault(a0, a1, a2) }
fn f649(a0: &rumormill::sim::network::Network) -> bool { <rumormill::sim::network::Network>::is_direct(a0) }
fn f650(a0: &mut rumormill::sim::network::Network, a1: rumormill::rng::Reseed) { <rumormill::sim::network::Network>::reseed(a0, a1) }
fn f651(a0: &mut rumormill::sim::network::Network, a1: rumormill::time::Time, a2: rumormill::rng::MayRepeat) { <rumormill::sim::network::Network>::begin_sends(a0, a1, a2) }
fn f652(a0: &rumormill::sim::network::Network) -> rumormill::rng::MayRepeat { <rumormill::sim::network::Network>::may_repeat(a0) }
fn f653(a0: &mut rumormill::sim::network::Network, a1: rumormill::NodeId, a2: rumormill::NodeId, a3: rumormill::time::Time) -> rumormill::sim::network::Delivery { <rumormill::sim::network::Network>::route(a0, a1, a2, a3) }
fn f654(a0: &mut rumormill::sim::network::Network, a1: rumormill::NodeId, a2: rumormill::NodeId, a3: rumormill::time::Time, a4: rumormill::rng::MayRepeat) -> rumormill::sim::network::Delivery { <rumormill::sim::network::Network>::route_next(a0, a1, a2, a3, a4) }
fn f655(a0: &mut rumormill::sim::network::Network, a1: rumormill::NodeId, a2: rumormill::NodeId, a3: rumormill::sim::network::Delivery) -> rumormill::sim::network::Delivery { <rumormill::sim::network::Network>::enforce_fifo(a0, a1, a2, a3) }
fn f656(a0: &mut rumormill::sim::network::Network, a1: u32, a2: rumormill::NodeId, a3: rumormill::sim::network::RpcDirection, a4: rumormill::time::Time) -> rumormill::time::Time { <rumormill::sim::network::Network>::client_due(a0, a1, a2, a3, a4) }
fn f657(a0: &mut rumormill::sim::network::Network, a1: rumormill::service::Service, a2: rumormill::NodeId, a3: rumormill::sim::network::RpcDirection, a4: rumormill::time::Time) -> rumormill::time::Time { <rumormill::sim::network::Network>::service_due(a0, a1, a2, a3, a4) }
fn f658(a0: &rumormill::workload::set_full::SetHistory<'_>, a1: &rumormill::workload::set_full::Strict, a2: &[(rumormill::NodeId, rumormill::time::Time)], a3: impl Fn(&rumormill::Value) -> Option<rumormill::workload::set_full::FirstTwo>) -> Vec<rumormill::Value> { <rumormill::workload::set_full::SetHistory<'_>>::survived_only_on_disk(a0, a1, a2, a3) }
fn f659(a0: &rumormill::scenario::Scenario) -> Option<u64> { <rumormill::scenario::Scenario>::graph_seed(a0) }
fn f660(a0: &rumormill::scenario::Scenario) -> bool { <rumormill::scenario::Scenario>::shares_random_graph(a0) }
fn f661(a0: &mut rumormill::workload::time_to_all::Uptimes, a1: rumormill::time::Time, a2: rumormill::NodeId) { <rumormill::workload::time_to_all::Uptimes>::record_up(a0, a1, a2) }
fn f662(a0: &rumormill::workload::time_to_all::Uptimes, a1: rumormill::NodeId) -> rumormill::time::Time { <rumormill::workload::time_to_all::Uptimes>::live_since(a0, a1) }
fn f663(a0: impl IntoIterator<Item = rumormill::NodeId>) -> rumormill::id::NodeSet { <rumormill::id::NodeSet>::from_nodes(a0) }
fn f664(a0: &rumormill::id::NodeSet) -> impl Iterator<Item = (rumormill::NodeId, rumormill::NodeId)> { <rumormill::id::NodeSet>::ranges(a0) }
fn f665(a0: &rumormill::id::NodeSet) -> Option<rumormill::NodeId> { <rumormill::id::NodeSet>::max_node(a0) }
fn f666<'a>(a0: &rumormill::watch::recording::Recording, a1: &'a [rumormill::Value], a2: &'a rumormill::id::Members, a3: rumormill::time::Time) -> rumormill::watch::lost_values::LostValueTraces<'a> { <rumormill::watch::lost_values::LostValueTraces<'a>>::from_recording(a0, a1, a2, a3) }
fn f667(a0: &mut rumormill::rng::Tally, a1: rumormill::time::Time, a2: (u64, u64)) -> u64 { <rumormill::rng::Tally>::count_and_record(a0, a1, a2) }
fn f668(a0: &mut rumormill::rng::Tally, a1: (u64, u64)) { <rumormill::rng::Tally>::record(a0, a1) }
fn f669(a0: &rumormill::rng::Tally) -> rumormill::rng::MayRepeat { <rumormill::rng::Tally>::may_repeat(a0) }
fn f670(a0: &mut rumormill::rng::Tally) -> u64 { <rumormill::rng::Tally>::count_earlier(a0) }
fn f671(a0: &mut rumormill::rng::Tally, a1: rumormill::time::Time, a2: rumormill::rng::MayRepeat) { <rumormill::rng::Tally>::begin_batch(a0, a1, a2) }
const fn f672<N: rumormill::node::Node>() -> rumormill::node::Outbox<N> { <rumormill::node::Outbox<N>>::new() }
fn f673<N: rumormill::node::Node>(a0: &mut rumormill::node::Outbox<N>) { <rumormill::node::Outbox<N>>::clear(a0) }
fn f674<N: rumormill::node::Node>(a0: rumormill::node::Outbox<N>) -> Vec<rumormill::node::EffectOf<N>> { <rumormill::node::Outbox<N>>::effects(a0) }
fn f675<'a>(a0: &'a [rumormill::Value], a1: &'a rumormill::id::Members, a2: rumormill::time::Time) -> rumormill::watch::lost_values::LostValueTraces<'a> { <rumormill::watch::lost_values::LostValueTraces<'a>>::new(a0, a1, a2) }
fn f676<'a>(a0: rumormill::watch::lost_values::LostValueTraces<'a>, a1: &[rumormill::sim::fault::Fault]) -> Vec<String> { <rumormill::watch::lost_values::LostValueTraces<'a>>::explain_losses(a0, a1) }
fn f677(a0: (u64, u64)) -> impl rumormill::hash::HashState { a0 }
fn f678<E: std::fmt::Display>(a0: Result<(), E>) -> impl rumormill::node::Holds { a0 }
fn f679(a0: Result<rumormill::service::Answer, rumormill::node::Rejection>) -> impl From<rumormill::service::Reply> { a0 }
fn f680(a0: bool) -> impl rumormill::node::Holds { a0 }
fn f681(a0: rumormill::ByteSize) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::str::FromStr { a0 }
fn f682<'de>(a0: rumormill::ByteSize) -> impl serde::de::Deserialize<'de> { a0 }
fn f683(a0: rumormill::cluster::Bandwidth) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f684<'de>(a0: rumormill::cluster::Bandwidth) -> impl serde::de::Deserialize<'de> { a0 }
fn f685(a0: rumormill::cluster::BitRate) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::str::FromStr { a0 }
fn f686<'de>(a0: rumormill::cluster::BitRate) -> impl serde::de::Deserialize<'de> { a0 }
fn f687(a0: rumormill::cluster::DiskFault) -> impl Clone + Default + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f688<'de>(a0: rumormill::cluster::DiskFault) -> impl serde::de::Deserialize<'de> { a0 }
fn f689<T>(a0: rumormill::cluster::Distribution<T>) -> impl From<T> { a0 }
fn f690<T>(a0: rumormill::cluster::Distribution<T>) -> impl schemars::JsonSchema where T: schemars::JsonSchema { a0 }
fn f691<T>(a0: rumormill::cluster::Distribution<T>) -> impl serde::ser::Serialize where T: serde::ser::Serialize { a0 }
fn f692<T: Clone>(a0: rumormill::cluster::Distribution<T>) -> impl Clone { a0 }
fn f693<T: Copy>(a0: rumormill::cluster::Distribution<T>) -> impl Copy { a0 }
fn f694<T: PartialEq>(a0: rumormill::cluster::Distribution<T>) -> impl PartialEq { a0 }
fn f695<T: std::fmt::Debug>(a0: rumormill::cluster::Distribution<T>) -> impl std::fmt::Debug { a0 }
fn f696(a0: rumormill::cluster::NodeGroup) -> impl Clone + Default + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f697<'de>(a0: rumormill::cluster::NodeGroup) -> impl serde::de::Deserialize<'de> { a0 }
fn f698(a0: rumormill::cluster::TopologySeed) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f699<'de>(a0: rumormill::cluster::TopologySeed) -> impl serde::de::Deserialize<'de> { a0 }
fn f700(a0: rumormill::epidemic::estimate::Moments) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f701<C: rumormill::hash::HashState>(a0: rumormill::hash::Words<C>) -> impl std::hash::Hasher { a0 }
fn f702(a0: rumormill::node::Durability) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f703<'a>(a0: rumormill::node::EarlierInputs<'a>) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f704<'a>(a0: rumormill::node::HandlerEnv<'a>) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f705<N: rumormill::node::Node>(a0: rumormill::node::Outbox<N>) -> impl Default { a0 }
fn f706<N: std::fmt::Debug + rumormill::node::Node>(a0: rumormill::node::Outbox<N>) -> impl std::fmt::Debug { a0 }
fn f707<N: std::fmt::Debug + rumormill::node::Node>(a0: rumormill::node::QueuedEffect<N>) -> impl std::fmt::Debug where <N as rumormill::node::Node>::Message: std::fmt::Debug { a0 }
fn f708<'a>(a0: rumormill::node::RngScope<'a>) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f709(a0: rumormill::node::Source) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f710(a0: rumormill::protocol::CompiledProtocol) -> impl Clone + Copy { a0 }
fn f711(a0: rumormill::protocol::echo::Echoer) -> impl rumormill::node::Node<Config = (), Workload = rumormill::workload::echo::Echo, Message = rumormill::protocol::kv_counter::Message, Timer = rumormill::protocol::kv_counter::Timer, Durable = ()> { a0 }
fn f712(a0: rumormill::protocol::gossipsub::Config) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f713<'de>(a0: rumormill::protocol::gossipsub::Config) -> impl serde::de::Deserialize<'de> { a0 }
fn f714(a0: rumormill::protocol::gossipsub::GossipSub) -> impl Clone + Send + Sync + rumormill::node::Node<Config = rumormill::protocol::gossipsub::Config, Workload = rumormill::workload::broadcast::Broadcast, Message = rumormill::protocol::gossipsub::Message, Timer = rumormill::protocol::gossipsub::Timer, Durable = rumormill::ValueSet> + std::fmt::Debug { a0 }
fn f715(a0: rumormill::protocol::gossipsub::Message) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f716<'de>(a0: rumormill::protocol::gossipsub::Message) -> impl serde::de::Deserialize<'de> { a0 }
fn f717(a0: rumormill::protocol::gossipsub::Timer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f718(a0: rumormill::protocol::heartbeat::IntervalModel) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f719<'de>(a0: rumormill::protocol::heartbeat::IntervalModel) -> impl serde::de::Deserialize<'de> { a0 }
fn f720(a0: rumormill::protocol::log::Log) -> impl rumormill::node::Node<Config = (), Workload = rumormill::workload::kafka::Kafka, Message = rumormill::protocol::kv_counter::Message, Timer = rumormill::protocol::kv_counter::Timer, Durable = ()> { a0 }
fn f721(a0: rumormill::ratio::ChanceThreshold) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f722(a0: rumormill::rng::DomainKeys) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { a0 }
fn f723(a0: rumormill::rng::MayRepeat) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f724(a0: rumormill::scenario::links::Links) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f725<'de>(a0: rumormill::scenario::links::Links) -> impl serde::de::Deserialize<'de> { a0 }
fn f726(a0: rumormill::scenario::regions::RegionPair) -> impl Clone + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f727<'de>(a0: rumormill::scenario::regions::RegionPair) -> impl serde::de::Deserialize<'de> { a0 }
fn f728(a0: rumormill::scenario::regions::Regions) -> impl Clone + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f729<'de>(a0: rumormill::scenario::regions::Regions) -> impl serde::de::Deserialize<'de> { a0 }
fn f730<'a>(a0: rumormill::scenario::tested_program::TestedProgram<'a>) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f731(a0: rumormill::service::Reply) -> impl Clone + Eq + From<&'static Result<rumormill::service::Answer, rumormill::node::Rejection>> + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f732<'de>(a0: rumormill::service::Reply) -> impl serde::de::Deserialize<'de> { a0 }
fn f733<'a>(a0: rumormill::shrink::Reference<'a>) -> impl Clone + Send + Sync { a0 }
fn f734(a0: rumormill::sim::Counters) -> impl serde::ser::Serialize { a0 }
fn f735(a0: rumormill::sim::DiskConfig) -> impl Clone + Copy + Default + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f736<'de>(a0: rumormill::sim::DiskConfig) -> impl serde::de::Deserialize<'de> where rumormill::sim::DiskConfig: Default { a0 }
fn f737(a0: rumormill::sim::DiskCounters) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f738(a0: rumormill::sim::Pace) -> impl serde::ser::Serialize { a0 }
fn f739(a0: rumormill::sim::SerializationCheck) -> impl Clone + Default + Send + Sync + std::fmt::Debug { a0 }
fn f740<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: rumormill::sim::Sim<'_, N, W>) -> impl rumormill::node::ClusterState<N> { a0 }
fn f741<T>(a0: rumormill::sim::backlog::Backlogs<T>) -> impl Default { a0 }
fn f742<T: Clone>(a0: rumormill::sim::backlog::Backlogs<T>) -> impl Clone { a0 }
fn f743<T: std::fmt::Debug>(a0: rumormill::sim::backlog::Backlogs<T>) -> impl std::fmt::Debug { a0 }
fn f744(a0: rumormill::sim::bandwidth::NodeRates) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f745<Q: std::fmt::Debug, A: std::fmt::Debug>(a0: rumormill::sim::client::Clients<Q, A>) -> impl std::fmt::Debug { a0 }
fn f746(a0: rumormill::sim::client_sessions::SessionAction) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f747(a0: rumormill::sim::deliverer::Deliverers) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f748(a0: rumormill::sim::deliverer::DeliveryItem) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug { a0 }
fn f749(a0: rumormill::sim::fault::Busy) -> impl Default { a0 }
fn f750(a0: rumormill::sim::fault::FaultHistory<'_>) -> impl rumormill::workload::FaultLog { a0 }
fn f751<'a>(a0: rumormill::sim::fault::FaultHistory<'a>) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { a0 }
fn f752(a0: rumormill::sim::fault::FaultTransition) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f753(a0: rumormill::sim::fault::Nemesis) -> impl Default { a0 }
fn f754(a0: rumormill::sim::fault::Skew) -> impl Default { a0 }
fn f755(a0: rumormill::sim::fault::TransitionKind) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f756(a0: rumormill::sim::network::Cut) -> impl Clone + Eq + PartialEq + Send + Sync + rumormill::workload::fault_period::CutLinks + std::fmt::Debug { a0 }
fn f757(a0: rumormill::sim::network::Delivery) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f758(a0: rumormill::sim::network::LinkChange) -> impl Default { a0 }
fn f759(a0: rumormill::sim::network::Network) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f760(a0: rumormill::sim::network::NodeBits) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f761(a0: rumormill::sim::network::Override) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f762(a0: rumormill::sim::network::RpcDirection) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { a0 }
fn f763(a0: rumormill::sim::regions::RegionLink) -> impl Clone + Copy + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f764(a0: rumormill::value::ValueSizes) -> impl Clone + Copy + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f765(a0: rumormill::watch::lost_values::LostValueTraces<'_>) -> impl rumormill::sim::Onlooker { a0 }
fn f766<'a>(a0: rumormill::watch::lost_values::LostValueTraces<'a>) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f767(a0: rumormill::watch::recording::Evidence) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f768(a0: rumormill::watch::traffic::ByteTotals) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f769(a0: rumormill::watch::traffic::Traffic<'_>) -> impl rumormill::sim::Onlooker { a0 }
fn f770(a0: rumormill::wire::SendFailure) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f771(a0: rumormill::workload::DowntimeIndex) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f772(a0: rumormill::workload::deliveries::ShareLatency) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { a0 }
fn f773(a0: rumormill::workload::txn::evidence::InElle) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f774(a0: rumormill::workload::txn::evidence::VersionOrder) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f775(a0: rumormill::workload::validity::Validity) -> impl Clone + Copy + From<rumormill::workload::Verdict> + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f776(a0: u64) -> impl rumormill::hash::HashState { a0 }
fn f777<'a>(a0: &mut rumormill::picture::compare::ComparisonPage<'a>) { let _: &mut rumormill::picture::compare::Compared<'a> = a0; }
fn f778(a0: &mut rumormill::picture::rumour::FanoutSeries) { let _: &mut rumormill::picture::rumour::Way = a0; }
fn f779<'a>(a0: &mut rumormill::picture::run::RunDescription<'a>) { let _: &mut rumormill::picture::run::About<'a> = a0; }
fn f780(a0: &mut rumormill::picture::TimeRange) { let _: &mut rumormill::picture::Stretch = a0; }
fn f781<'a>(a0: &mut rumormill::picture::RunView<'a>) { let _: &mut rumormill::picture::Look<'a> = a0; }
use rumormill::process::size_and_absent as _;
use rumormill::sim::size_and_absent as _;
use rumormill::process::erase_workload as _;
fn f782(a0: &mut rumormill::node::wire::JsonBody) { let _: &mut rumormill::process::Body = a0; }
fn f783(a0: &mut rumormill::wire::JsonBody) { let _: &mut rumormill::process::Body = a0; }
use rumormill::process::set_open_file_limit as _;
fn f784(a0: &mut rumormill::process::UnsupportedProgram) { let _: &mut rumormill::process::Unfit = a0; }
fn f785(a0: &mut rumormill::process::RealTimeResult) { let _: &mut rumormill::process::Ended = a0; }
fn f786(a0: &mut rumormill::protocol::ProtocolEntry) { let _: &mut rumormill::protocol::Named = a0; }
fn f787(a0: &mut rumormill::protocol::glossary::DocumentedSetting) { let _: &mut rumormill::protocol::glossary::Knob = a0; }
fn f788<T>(a0: &mut rumormill::protocol::flood::InlineList<T>) { let _: &mut rumormill::protocol::flood::Few<T> = a0; }
fn f789(a0: &mut rumormill::report::ReportedFigure) { let _: &mut rumormill::report::Shown = a0; }
fn f790(a0: &mut rumormill::run::report::ReportedFigure) { let _: &mut rumormill::report::Shown = a0; }
fn f791(a0: &mut rumormill::report::ReportedProblem) { let _: &mut rumormill::report::Trouble = a0; }
fn f792(a0: &mut rumormill::run::report::ReportedProblem) { let _: &mut rumormill::report::Trouble = a0; }
fn f793(a0: &mut rumormill::report::ColourMode) { let _: &mut rumormill::report::Paint = a0; }
fn f794(a0: &mut rumormill::run::report::ColourMode) { let _: &mut rumormill::report::Paint = a0; }
use rumormill::run::sweep::checksum::with_checksum as _;
use rumormill::sweep::checksum::with_checksum as _;
use rumormill::run::sweep::checksum::verify_checksum as _;
use rumormill::sweep::checksum::verify_checksum as _;
use rumormill::run::sweep::columns::default_columns_among as _;
fn f795(a0: &mut rumormill::run::sweep::compare::ComparedRuns) { let _: &mut rumormill::sweep::compare::Side = a0; }
fn f796(a0: &mut rumormill::sweep::compare::ComparedRuns) { let _: &mut rumormill::sweep::compare::Side = a0; }
fn f797(a0: &mut rumormill::run::sweep::findings::SaveOutcome) { let _: &mut rumormill::sweep::findings::Kept = a0; }
fn f798(a0: &mut rumormill::sweep::findings::SaveOutcome) { let _: &mut rumormill::sweep::findings::Kept = a0; }
fn f799(a0: &mut rumormill::run::sweep::folder::FolderState) { let _: &mut rumormill::sweep::folder::Found = a0; }
fn f800(a0: &mut rumormill::sweep::folder::FolderState) { let _: &mut rumormill::sweep::folder::Found = a0; }
use rumormill::run::sweep::folder::read_available as _;
use rumormill::sweep::folder::read_available as _;
use rumormill::run::sweep::folder::stored_figure_keys as _;
use rumormill::sweep::folder::stored_figure_keys as _;
use rumormill::run::sweep::manifest::format_seeds as _;
use rumormill::sweep::manifest::format_seeds as _;
use rumormill::run::sweep::merge::read_parts as _;
use rumormill::sweep::merge::read_parts as _;
use rumormill::run::sweep::vary::MAX_GRID_POINTS as _;
use rumormill::sweep::vary::MAX_GRID_POINTS as _;
use rumormill::run::sweep::vary::format_unquoted as _;
use rumormill::sweep::vary::format_unquoted as _;
fn f801(a0: &mut rumormill::run::sweep::SeedStats) { let _: &mut rumormill::sweep::Tally = a0; }
fn f802(a0: &mut rumormill::sweep::SeedStats) { let _: &mut rumormill::sweep::Tally = a0; }
fn f803(a0: &mut rumormill::run::cluster::BitRate) { let _: &mut rumormill::cluster::BitRate = a0; }
fn f804<T>(a0: &mut rumormill::run::cluster::Distribution<T>) { let _: &mut rumormill::cluster::Distribution<T> = a0; }
fn f805(a0: &mut rumormill::cluster::NodeSet) { let _: &mut rumormill::id::NodeSet = a0; }
fn f806(a0: &mut rumormill::run::cluster::NodeSet) { let _: &mut rumormill::id::NodeSet = a0; }
fn f807(a0: &mut rumormill::cluster::Chance) { let _: &mut rumormill::ratio::Chance = a0; }
fn f808(a0: &mut rumormill::run::cluster::Chance) { let _: &mut rumormill::ratio::Chance = a0; }
fn f809(a0: &mut rumormill::cluster::Topology) { let _: &mut rumormill::topology::Topology = a0; }
fn f810(a0: &mut rumormill::run::cluster::Topology) { let _: &mut rumormill::topology::Topology = a0; }
fn f811(a0: &mut rumormill::run::cluster::TopologySeed) { let _: &mut rumormill::cluster::TopologySeed = a0; }
fn f812(a0: &mut rumormill::scenario::TopologySeed) { let _: &mut rumormill::cluster::TopologySeed = a0; }
fn f813(a0: &mut rumormill::run::cluster::NodeGroup) { let _: &mut rumormill::cluster::NodeGroup = a0; }
fn f814(a0: &mut rumormill::scenario::groups::NodeGroup) { let _: &mut rumormill::cluster::NodeGroup = a0; }
fn f815(a0: &mut rumormill::run::cluster::Bandwidth) { let _: &mut rumormill::cluster::Bandwidth = a0; }
fn f816(a0: &mut rumormill::sim::bandwidth::Bandwidth) { let _: &mut rumormill::cluster::Bandwidth = a0; }
fn f817(a0: &mut rumormill::cluster::Busy) { let _: &mut rumormill::sim::fault::Busy = a0; }
fn f818(a0: &mut rumormill::run::cluster::Busy) { let _: &mut rumormill::sim::fault::Busy = a0; }
fn f819(a0: &mut rumormill::cluster::Churn) { let _: &mut rumormill::sim::fault::Churn = a0; }
fn f820(a0: &mut rumormill::run::cluster::Churn) { let _: &mut rumormill::sim::fault::Churn = a0; }
fn f821(a0: &mut rumormill::run::cluster::DiskFault) { let _: &mut rumormill::cluster::DiskFault = a0; }
fn f822(a0: &mut rumormill::sim::fault::DiskFault) { let _: &mut rumormill::cluster::DiskFault = a0; }
fn f823(a0: &mut rumormill::cluster::FaultKind) { let _: &mut rumormill::sim::fault::FaultKind = a0; }
fn f824(a0: &mut rumormill::run::cluster::FaultKind) { let _: &mut rumormill::sim::fault::FaultKind = a0; }
fn f825(a0: &mut rumormill::cluster::Group) { let _: &mut rumormill::sim::fault::Group = a0; }
fn f826(a0: &mut rumormill::run::cluster::Group) { let _: &mut rumormill::sim::fault::Group = a0; }
fn f827(a0: &mut rumormill::cluster::Nemesis) { let _: &mut rumormill::sim::fault::Nemesis = a0; }
fn f828(a0: &mut rumormill::run::cluster::Nemesis) { let _: &mut rumormill::sim::fault::Nemesis = a0; }
fn f829(a0: &mut rumormill::cluster::NemesisKind) { let _: &mut rumormill::sim::fault::NemesisKind = a0; }
fn f830(a0: &mut rumormill::run::cluster::NemesisKind) { let _: &mut rumormill::sim::fault::NemesisKind = a0; }
fn f831(a0: &mut rumormill::cluster::Skew) { let _: &mut rumormill::sim::fault::Skew = a0; }
fn f832(a0: &mut rumormill::run::cluster::Skew) { let _: &mut rumormill::sim::fault::Skew = a0; }
fn f833(a0: &mut rumormill::cluster::Latency) { let _: &mut rumormill::sim::network::Latency = a0; }
fn f834(a0: &mut rumormill::run::cluster::Latency) { let _: &mut rumormill::sim::network::Latency = a0; }
fn f835(a0: &mut rumormill::cluster::LinkOverride) { let _: &mut rumormill::sim::network::LinkChange = a0; }
fn f836(a0: &mut rumormill::run::cluster::LinkOverride) { let _: &mut rumormill::sim::network::LinkChange = a0; }
use rumormill::run::cluster::kebab as _;
fn f837(a0: &mut rumormill::explore::ExploreResults) { let _: &mut rumormill::explore::Found = a0; }
fn f838(a0: &mut rumormill::run::explore::ExploreResults) { let _: &mut rumormill::explore::Found = a0; }
fn f839(a0: &mut rumormill::explore::VacuousReason) { let _: &mut rumormill::explore::Empty = a0; }
fn f840(a0: &mut rumormill::run::explore::VacuousReason) { let _: &mut rumormill::explore::Empty = a0; }
use rumormill::run::explore::KINDS as _;
fn f841<'a>(a0: &mut rumormill::run::shrink::Reference<'a>) { let _: &mut rumormill::shrink::Reference<'a> = a0; }
use rumormill::run::shrink::without_faults as _;
use rumormill::shrink::without_faults as _;
use rumormill::run::shrink::with_total_topology as _;
fn f842(a0: &mut rumormill::run::why::PointOfNoReturn) { let _: &mut rumormill::why::Decided = a0; }
fn f843(a0: &mut rumormill::why::PointOfNoReturn) { let _: &mut rumormill::why::Decided = a0; }
fn f844(a0: &mut rumormill::run::DrawnSchedule) { let _: &mut rumormill::run::Drawn = a0; }
fn f845(a0: &mut rumormill::run::SnapshotUnsupported) { let _: &mut rumormill::run::NotCopied = a0; }
fn f846(a0: &mut rumormill::epidemic::monte_carlo::TrialsError) { let _: &mut rumormill::epidemic::monte_carlo::Refusal = a0; }
use rumormill::epidemic::monte_carlo::trials_with_progress as _;
fn f847(a0: &mut rumormill::epidemic::rumor::MongeringResults) { let _: &mut rumormill::epidemic::rumor::Mongered = a0; }
fn f848(a0: &mut rumormill::Members) { let _: &mut rumormill::id::Members = a0; }
fn f849(a0: &mut rumormill::node::service::Reply) { let _: &mut rumormill::service::Reply = a0; }
use rumormill::node::service::parse_request as _;
use rumormill::node::stdio::MAX_QUEUED_LINES as _;
use rumormill::stdio::MAX_QUEUED_LINES as _;
use rumormill::node::stdio::MAX_QUEUED_BYTES as _;
use rumormill::stdio::MAX_QUEUED_BYTES as _;
fn f850(a0: &mut rumormill::node::wire::CheckedVariants) { let _: &mut rumormill::wire::Seen = a0; }
fn f851(a0: &mut rumormill::wire::CheckedVariants) { let _: &mut rumormill::wire::Seen = a0; }
use rumormill::node::wire::type_of as _;
fn f852(a0: &mut rumormill::node::wire::SendFailure) { let _: &mut rumormill::wire::SendFailure = a0; }
use rumormill::node::wire::value_bytes as _;
use rumormill::node::wire::line_length as _;
fn f853(a0: &mut rumormill::scenario::document::ItemOrigin) { let _: &mut rumormill::scenario::document::Place = a0; }
use rumormill::scenario::expect::valid_bounds as _;
use rumormill::scenario::groups as _;
use rumormill::id::MAX_NODES as _;
use rumormill::scenario::MAX_NODES as _;
fn f854(a0: &mut rumormill::workload::fault_period::FaultPeriod) { let _: &mut rumormill::workload::FaultPeriod = a0; }
use rumormill::workload::fault_period::FaultLog as _;
fn f855(a0: &mut rumormill::workload::kafka::KafkaConfig) { let _: &mut rumormill::workload::kafka::Knobs = a0; }
fn f856(a0: &mut rumormill::workload::time_to_all::PropagationTimes) { let _: &mut rumormill::workload::time_to_all::ToAll = a0; }
use rumormill::workload::time_to_all::header_line as _;
fn f857(a0: &mut rumormill::workload::txn::kind::TxnOrdering) { let _: &mut rumormill::workload::txn::kind::Tie = a0; }
use rumormill::workload::SessionFactory as _;
fn f858(a0: &mut rumormill::figure::Prominence) { let _: &mut rumormill::figure::Place = a0; }
use rumormill::figure::concat as _;
use rumormill::text::truncate_chars as _;
use rumormill::text::format_count as _;
use rumormill::text::format_thousands as _;
use rumormill::value::MAX_DEPTH as _;
use rumormill::value::MAX_TEXT_BYTES as _;
fn f859(a0: &mut rumormill::watch::export::ExportError) { let _: &mut rumormill::watch::export::Unwritten = a0; }
fn f860<'a>(a0: &mut rumormill::watch::stories::LostValueTraces<'a>) { let _: &mut rumormill::watch::lost_values::LostValueTraces<'a> = a0; }
fn f861(a0: &mut rumormill::watch::recording::spread::ValueSpread) { let _: &mut rumormill::watch::recording::spread::Course = a0; }
fn f862(a0: &mut rumormill::watch::recording::ValueUpdate) { let _: &mut rumormill::watch::recording::News = a0; }
fn f863(a0: &mut rumormill::watch::recording::UpdateKind) { let _: &mut rumormill::watch::recording::How = a0; }
fn f864(a0: &mut rumormill::watch::recording::Lifecycle) { let _: &mut rumormill::watch::recording::Life = a0; }
fn f865(a0: &mut rumormill::watch::recording::RecordedFault) { let _: &mut rumormill::watch::recording::Spell = a0; }
use rumormill::watch::trace::cause_name as _;
use rumormill::watch::trace_reader::is_newer_than as _;
use rumormill::watch::kept::replay_trace as _;
use rumormill::watch::trace_reader::replay_trace as _;
