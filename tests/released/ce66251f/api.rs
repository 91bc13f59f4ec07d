//! Uses every public item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0<T>(a0: &mut rumormill::library::Opaque<T>) { let _: &mut T = &mut a0.0; }
fn f1<T>(a0: T) -> rumormill::library::Opaque<T> { rumormill::library::Opaque(a0) }
fn f2<T>(a0: &mut rumormill::library::Portable<T>) { let _: &mut T = &mut a0.0; }
fn f3<T>(a0: T) -> rumormill::library::Portable<T> { rumormill::library::Portable(a0) }
fn f4(a0: &mut rumormill::node::AmbientValues) { let _: &mut rumormill::time::Time = &mut a0.wall_time; }
fn f5(a0: &mut rumormill::node::AmbientValues) { let _: &mut rumormill::time::Time = &mut a0.monotonic_time; }
fn f6(a0: &mut rumormill::node::AmbientValues) { let _: &mut u64 = &mut a0.seed; }
fn f7<Own: rumormill::node::Node>() -> rumormill::node::Ambient { <Own as rumormill::node::Node>::AMBIENT }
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
        const AMBIENT: rumormill::node::Ambient = panic!();
        fn start(_: &<Self as rumormill::node::Node>::Config, _: <Self as rumormill::node::Node>::Durable, _: &mut rumormill::node::Context<'_, Self>) -> Self { loop {} }
        fn on_request(self: &mut Self, _: rumormill::node::RequestOf<Self>, _: rumormill::node::Call, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_message(self: &mut Self, _: rumormill::NodeId, _: <Self as rumormill::node::Node>::Message, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_timer(self: &mut Self, _: <Self as rumormill::node::Node>::Timer, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_topology(self: &mut Self, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_answer(self: &mut Self, _: u64, _: Result<rumormill::service::Answer, rumormill::node::Rejection>, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn durable(self: &Self) -> &<Self as rumormill::node::Node>::Durable { loop {} }
        fn to_durable(self: &Self) -> <Self as rumormill::node::Node>::Durable { loop {} }
        fn inspect_state(self: &Self) -> impl serde::ser::Serialize { () }
        fn snapshot(self: &Self) -> Option<Self> { loop {} }
        fn invariants() -> rumormill::node::Invariants<Self> { loop {} }
        const IS_EXTERNAL: bool = panic!();
        fn is_tick(_: &<Self as rumormill::node::Node>::Timer) -> bool { loop {} }
        fn as_any_role(self: &Self) -> &dyn std::any::Any { loop {} }
    }
};
fn f8<Own: rumormill::run::Protocol>(a0: &Own, a1: &rumormill::scenario::Scenario, a2: rumormill::run::RunOptions<'_>) -> rumormill::run::Summary { <Own as rumormill::run::Protocol>::run_with(a0, a1, a2) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::run::Protocol for Own<Any> {
        fn in_full(self: &Self, _: &rumormill::scenario::Scenario, _: &rumormill::scenario::document::Document) -> Result<rumormill::scenario::Scenario, rumormill::scenario::document::Misfit> { loop {} }
        fn drawn(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::run::Drawn { loop {} }
        fn resolve(self: &Self, _: &rumormill::scenario::Scenario) -> Option<rumormill::scenario::Scenario> { loop {} }
        fn keys_of(self: &Self, _: &rumormill::scenario::ExplicitOperation) -> Vec<rumormill::Value> { loop {} }
        fn run(self: &Self, _: &rumormill::scenario::Scenario, _: Option<rumormill::rng::Reseed>, _: Option<&mut dyn rumormill::sim::Onlooker>) -> rumormill::run::Summary { loop {} }
        fn run_with(self: &Self, _: &rumormill::scenario::Scenario, _: rumormill::run::RunOptions<'_>) -> rumormill::run::Summary { loop {} }
        fn run_without_digest(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::run::Summary { loop {} }
        fn run_for(self: &Self, _: &rumormill::scenario::Scenario, _: &[&str]) -> rumormill::run::Summary { loop {} }
        fn trials<'a>(self: &'a Self, _: &'a rumormill::scenario::Scenario) -> Box<dyn rumormill::run::Trials + 'a> { loop {} }
        fn arguments(self: &Self) -> &str { loop {} }
        fn announce_comparison(self: &Self, _: &rumormill::scenario::Scenario) { loop {} }
        fn tells_stories(self: &Self) -> bool { loop {} }
    }
};
fn f9<'a>(a0: &mut rumormill::run::RunOptions<'a>) { let _: &mut Option<rumormill::rng::Reseed> = &mut a0.reseed; }
fn f10<'a>(a0: &mut rumormill::run::RunOptions<'a>) { let _: &mut Option<&'a mut dyn rumormill::sim::Onlooker> = &mut a0.observer; }
fn f11(a0: &mut rumormill::run::Summary) { let _: &mut bool = &mut a0.programs.has_children; }
fn f12(a0: &mut rumormill::run::Summary) { let _: &mut std::collections::BTreeMap<String, Vec<String>> = &mut a0.programs.covered_writes; }
fn f13<Own: rumormill::run::Trials>(a0: &mut Own, a1: ()) { <Own as rumormill::run::Trials>::screen_walk(a0, loop {}); }
fn f14(a0: &mut rumormill::scenario::Scenario) { let _: &mut std::collections::BTreeMap<String, Vec<String>> = &mut (*a0.system.iter_mut().next().unwrap()).covered; }
fn f15<W>(a0: &mut rumormill::workload::LoadExtension<W>) where W: rumormill::workload::Workload, W: rumormill::workload::Workload, W: rumormill::node::Interface { let _: &mut fn(&<W as rumormill::workload::Workload>::Config, &[rumormill::workload::EntryOf<W>], &<W as rumormill::workload::Workload>::Witness, &rumormill::workload::Facts<'_>) -> Vec<rumormill::workload::Operation<<W as rumormill::node::Interface>::Request>> = a0; }
fn f16<Own: rumormill::workload::Workload>() -> Option<u32> { <Own as rumormill::workload::Workload>::NODE_COUNT }
fn f17<Own: rumormill::workload::Workload>() -> Option<rumormill::workload::LoadExtension<Own>> { <Own as rumormill::workload::Workload>::LOAD_EXTENSION }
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
        const NODE_COUNT: Option<u32> = panic!();
        const LOAD_EXTENSION: Option<rumormill::workload::LoadExtension<Self>> = panic!();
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
fn f18(a0: &mut rumormill::workload::channel::Config) { let _: &mut rumormill::workload::load::Load = &mut a0.load; }
fn f19(a0: &mut rumormill::workload::channel::Config) { let _: &mut bool = &mut a0.complete; }
fn f20(a0: &mut rumormill::workload::channel::Config) { let _: &mut bool = &mut a0.ordered; }
fn f21(a0: &mut rumormill::workload::channel::Config) { let _: &mut bool = &mut a0.unique; }
fn f22(a0: &mut rumormill::workload::channel::Config) { let _: &mut u32 = &mut a0.max_size; }
fn f23(a0: rumormill::workload::channel::Message) -> rumormill::workload::channel::Event { rumormill::workload::channel::Event::Received { message: a0 } }
fn f24() -> rumormill::workload::channel::Event { rumormill::workload::channel::Event::Corrupted }
fn f25() -> rumormill::workload::channel::Event { rumormill::workload::channel::Event::Disconnected }
fn f26() -> rumormill::workload::channel::Event { rumormill::workload::channel::Event::Connected }
fn f27(a0: &mut rumormill::workload::channel::Message) { let _: &mut u32 = &mut a0.id; }
fn f28(a0: &mut rumormill::workload::channel::Message) { let _: &mut u32 = &mut a0.size; }
fn f29(a0: rumormill::workload::channel::Message) -> rumormill::workload::channel::Request { rumormill::workload::channel::Request::Send { message: a0 } }
fn f30(a0: rumormill::workload::channel::Request) { match a0 { rumormill::workload::channel::Request::Send { .. } => (), } }
fn f31() -> rumormill::workload::channel::Response { rumormill::workload::channel::Response::SendOk }
fn f32(a0: rumormill::workload::channel::Response) { match a0 { rumormill::workload::channel::Response::SendOk { .. } => (), } }
fn f33(a0: u64, a1: Option<u64>) -> rumormill::workload::replicated_log::Event { rumormill::workload::replicated_log::Event::Committed { index: a0, value: a1 } }
fn f34(a0: u64) -> rumormill::workload::replicated_log::Event { rumormill::workload::replicated_log::Event::Restored { index: a0 } }
fn f35(a0: u64) -> rumormill::workload::replicated_log::Request { rumormill::workload::replicated_log::Request::Propose { value: a0 } }
fn f36(a0: rumormill::workload::replicated_log::Request) { match a0 { rumormill::workload::replicated_log::Request::Propose { .. } => (), } }
fn f37(a0: u64) -> rumormill::workload::replicated_log::Response { rumormill::workload::replicated_log::Response::ProposeOk { index: a0 } }
fn f38(a0: rumormill::workload::replicated_log::Response) { match a0 { rumormill::workload::replicated_log::Response::ProposeOk { .. } => (), } }
fn f39<'a>(a0: Option<rumormill::rng::Reseed>, a1: Option<&'a mut (dyn rumormill::sim::Onlooker + '_)>) -> rumormill::run::RunOptions<'a> { <rumormill::run::RunOptions<'a>>::new(a0, a1) }
fn f40(a0: rumormill::strategy::Storms) -> rumormill::strategy::Storms { <rumormill::strategy::Storms>::with_walks(a0) }
fn f41<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: impl Fn(&rumormill::cluster::InFlight<'_, <N as rumormill::node::Node>::Message>) -> bool) -> rumormill::cluster::Picked { <rumormill::cluster::Cluster<N>>::pick(a0, a1) }
fn f42<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: rumormill::cluster::Picked) { <rumormill::cluster::Cluster<N>>::deliver_message(a0, a1) }
fn f43<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: rumormill::cluster::Picked) { <rumormill::cluster::Cluster<N>>::hold_message(a0, a1) }
fn f44<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: rumormill::cluster::Picked) -> rumormill::cluster::Picked { <rumormill::cluster::Cluster<N>>::duplicate_message(a0, a1) }
fn f45<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: rumormill::cluster::Picked) { <rumormill::cluster::Cluster<N>>::lose_message(a0, a1) }
fn f46<'a, N: rumormill::node::Node>(a0: &rumormill::node::Context<'a, N>) -> rumormill::time::Time { <rumormill::node::Context<'a, N>>::monotonic_now(a0) }
fn f47<'own>(a0: &'own rumormill::node::Rejection) -> &'own str { <rumormill::node::Rejection>::words(a0) }
const _: u32 = <rumormill::workload::channel::Message>::MIN_SIZE;
const fn f48(a0: u32, a1: u32) -> rumormill::workload::channel::Message { <rumormill::workload::channel::Message>::new(a0, a1) }
fn f49(a0: rumormill::workload::channel::Message) -> Vec<u8> { <rumormill::workload::channel::Message>::to_bytes(a0) }
fn f50(a0: &mut rumormill::workload::replicated_log::Proposals, a1: u64, a2: rumormill::node::Call) { <rumormill::workload::replicated_log::Proposals>::insert(a0, a1, a2) }
fn f51<N: rumormill::node::Node<Workload = rumormill::workload::replicated_log::ReplicatedLog>>(a0: &mut rumormill::workload::replicated_log::Proposals, a1: u64, a2: Option<u64>, a3: &mut rumormill::node::Context<'_, N>) { <rumormill::workload::replicated_log::Proposals>::commit::<N>(a0, a1, a2, a3) }
fn f52<N: rumormill::node::Node<Workload = rumormill::workload::channel::Channel>>(a0: &mut rumormill::workload::channel::Inbox, a1: &[u8], a2: &mut rumormill::node::Context<'_, N>) { <rumormill::workload::channel::Inbox>::receive::<N>(a0, a1, a2) }
const _: rumormill::node::Ambient = <rumormill::node::Ambient>::REAL;
const fn f53(a0: fn(rumormill::node::AmbientValues), a1: fn()) -> rumormill::node::Ambient { <rumormill::node::Ambient>::new(a0, a1) }
fn f54(a0: rumormill::cluster::Picked) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f55<'de, T>(a0: rumormill::library::Opaque<T>) -> impl serde::de::Deserialize<'de> { a0 }
fn f56<T>(a0: rumormill::library::Opaque<T>) -> impl std::ops::Deref<Target = T> + std::ops::DerefMut { a0 }
fn f57<T: Clone>(a0: rumormill::library::Opaque<T>) -> impl Clone { a0 }
fn f58<T: Copy>(a0: rumormill::library::Opaque<T>) -> impl Copy { a0 }
fn f59<T: Default>(a0: rumormill::library::Opaque<T>) -> impl Default { a0 }
fn f60<T: Eq>(a0: rumormill::library::Opaque<T>) -> impl Eq { a0 }
fn f61<T: PartialEq>(a0: rumormill::library::Opaque<T>) -> impl PartialEq { a0 }
fn f62<T: std::fmt::Debug>(a0: rumormill::library::Opaque<T>) -> impl serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f63<'de, T: serde::de::DeserializeOwned>(a0: rumormill::library::Portable<T>) -> impl serde::de::Deserialize<'de> { a0 }
fn f64<T>(a0: rumormill::library::Portable<T>) -> impl std::ops::Deref<Target = T> + std::ops::DerefMut { a0 }
fn f65<T: Clone>(a0: rumormill::library::Portable<T>) -> impl Clone { a0 }
fn f66<T: Copy>(a0: rumormill::library::Portable<T>) -> impl Copy { a0 }
fn f67<T: Default>(a0: rumormill::library::Portable<T>) -> impl Default { a0 }
fn f68<T: Eq>(a0: rumormill::library::Portable<T>) -> impl Eq { a0 }
fn f69<T: PartialEq>(a0: rumormill::library::Portable<T>) -> impl PartialEq { a0 }
fn f70<T: serde::ser::Serialize>(a0: rumormill::library::Portable<T>) -> impl std::hash::Hash { a0 }
fn f71<T: std::fmt::Debug>(a0: rumormill::library::Portable<T>) -> impl std::fmt::Debug { a0 }
fn f72<T: std::fmt::Debug + serde::ser::Serialize>(a0: rumormill::library::Portable<T>) -> impl serde::ser::Serialize { a0 }
fn f73(a0: rumormill::node::Ambient) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { a0 }
fn f74(a0: rumormill::node::AmbientValues) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { a0 }
fn f75<'a>(a0: rumormill::run::RunOptions<'a>) -> impl Default { a0 }
fn f76(a0: rumormill::workload::channel::Channel) -> impl Clone + Copy + Send + Sync + rumormill::node::Interface<Request = rumormill::workload::channel::Request, Response = rumormill::workload::channel::Response, Event = rumormill::workload::channel::Event> + rumormill::workload::Workload<Config = rumormill::workload::channel::Config, Witness = Vec<(rumormill::time::Time, rumormill::NodeId, rumormill::workload::channel::Event)>, Figures = ()> + std::fmt::Debug { a0 }
fn f77(a0: rumormill::workload::channel::Config) -> impl AsRef<rumormill::workload::load::Load> + Clone + Default + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f78<'de>(a0: rumormill::workload::channel::Config) -> impl serde::de::Deserialize<'de> { a0 }
fn f79(a0: rumormill::workload::channel::Event) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f80<'de>(a0: rumormill::workload::channel::Event) -> impl serde::de::Deserialize<'de> { a0 }
fn f81(a0: rumormill::workload::channel::Inbox) -> impl Clone + Default + Send + Sync + std::fmt::Debug { a0 }
fn f82(a0: rumormill::workload::channel::Message) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f83<'de>(a0: rumormill::workload::channel::Message) -> impl serde::de::Deserialize<'de> { a0 }
fn f84(a0: rumormill::workload::channel::Request) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f85<'de>(a0: rumormill::workload::channel::Request) -> impl serde::de::Deserialize<'de> { a0 }
fn f86(a0: rumormill::workload::channel::Response) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f87<'de>(a0: rumormill::workload::channel::Response) -> impl serde::de::Deserialize<'de> { a0 }
fn f88(a0: rumormill::workload::replicated_log::Event) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f89<'de>(a0: rumormill::workload::replicated_log::Event) -> impl serde::de::Deserialize<'de> { a0 }
fn f90(a0: rumormill::workload::replicated_log::Proposals) -> impl Default + Send + Sync + std::fmt::Debug { a0 }
fn f91(a0: rumormill::workload::replicated_log::ReplicatedLog) -> impl Clone + Copy + Send + Sync + rumormill::node::Interface<Request = rumormill::workload::replicated_log::Request, Response = rumormill::workload::replicated_log::Response, Event = rumormill::workload::replicated_log::Event> + rumormill::workload::Workload<Config = rumormill::workload::load::Load, Witness = Vec<(rumormill::time::Time, rumormill::NodeId, rumormill::workload::replicated_log::Event)>, Figures = ()> + std::fmt::Debug { a0 }
fn f92(a0: rumormill::workload::replicated_log::Request) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f93<'de>(a0: rumormill::workload::replicated_log::Request) -> impl serde::de::Deserialize<'de> { a0 }
fn f94(a0: rumormill::workload::replicated_log::Response) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f95<'de>(a0: rumormill::workload::replicated_log::Response) -> impl serde::de::Deserialize<'de> { a0 }
fn f96<T>(a0: &mut rumormill::node::library::Opaque<T>) { let _: &mut rumormill::library::Opaque<T> = a0; }
fn f97<T>(a0: &mut rumormill::node::library::Portable<T>) { let _: &mut rumormill::library::Portable<T> = a0; }
fn f98(a0: &mut rumormill::run::cluster::Picked) { let _: &mut rumormill::cluster::Picked = a0; }
