//! Uses every public item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0(a0: &'static str) -> rumormill::data_folder::DataError { rumormill::data_folder::DataError::MissingMethod { type_name: a0 } }
fn f1(a0: &mut rumormill::node::AmbientValues) { let _: &mut Option<rumormill::scenario::Date> = &mut a0.start_date; }
fn f2<Own: rumormill::run::Protocol>(a0: &Own, a1: &rumormill::scenario::Scenario) -> Vec<rumormill::run::MissingDurable> { <Own as rumormill::run::Protocol>::find_missing_durable(a0, a1) }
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
        fn find_missing_durable(self: &Self, _: &rumormill::scenario::Scenario) -> Vec<rumormill::run::MissingDurable> { loop {} }
        fn arguments(self: &Self) -> &str { loop {} }
        fn announce_comparison(self: &Self, _: &rumormill::scenario::Scenario) { loop {} }
        fn tells_stories(self: &Self) -> bool { loop {} }
    }
};
fn f3(a0: &mut rumormill::workload::Evidence) { let _: &mut Option<String> = &mut a0.location; }
fn f4<Own: rumormill::workload::Workload>() -> bool { <Own as rumormill::workload::Workload>::KEEPS_EARLIER_ANSWERS }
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
        const KEEPS_EARLIER_ANSWERS: bool = panic!();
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
fn f5<'a>(a0: &rumormill::workload::Facts<'a>, a1: rumormill::workload::Problem) -> rumormill::workload::Problem { <rumormill::workload::Facts<'a>>::mark_eventual(a0, a1) }
fn f6<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: &str) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::start_date(a0, a1) }
fn f7(a0: &rumormill::scenario::Scenario) -> Option<u32> { <rumormill::scenario::Scenario>::tolerates(a0) }
fn f8(a0: rumormill::strategy::Storms, a1: u32) { <rumormill::strategy::Storms>::assert_pass(a0, a1) }
fn f9<M: Clone>(a0: rumormill::library::Connections<M>) -> rumormill::library::Connections<M> { <rumormill::library::Connections<M>>::with_monotonic_clock(a0) }
fn f10<M: Clone, N: rumormill::node::Node<Message: From<rumormill::library::Frame<M>>>>(a0: &mut rumormill::library::Connections<M>, a1: &mut rumormill::node::Context<'_, N>, a2: rumormill::NodeId, a3: M) { <rumormill::library::Connections<M>>::send::<N>(a0, a1, a2, a3) }
fn f11<M: Clone, N: rumormill::node::Node<Message: From<rumormill::library::Frame<M>>>>(a0: &mut rumormill::library::Connections<M>, a1: &mut rumormill::node::Context<'_, N>, a2: rumormill::NodeId) { <rumormill::library::Connections<M>>::close::<N>(a0, a1, a2) }
fn f12<M: Clone, N: rumormill::node::Node<Message: From<rumormill::library::Frame<M>>>>(a0: &mut rumormill::library::Connections<M>, a1: &mut rumormill::node::Context<'_, N>, a2: rumormill::NodeId, a3: rumormill::library::Frame<M>) -> Vec<rumormill::library::Arrival<M>> { <rumormill::library::Connections<M>>::receive::<N>(a0, a1, a2, a3) }
fn f13<M: Clone, N: rumormill::node::Node<Message: From<rumormill::library::Frame<M>>>>(a0: &mut rumormill::library::Connections<M>, a1: &mut rumormill::node::Context<'_, N>, a2: <N as rumormill::node::Node>::Timer) -> Vec<rumormill::NodeId> { <rumormill::library::Connections<M>>::tick::<N>(a0, a1, a2) }
fn f14<'a, N: rumormill::node::Node>(a0: rumormill::node::View<'a, N>, a1: rumormill::NodeId) -> Option<&'a <N as rumormill::node::Node>::Durable> { <rumormill::node::View<'a, N>>::down_node(a0, a1) }
fn f15<'a, N: rumormill::node::Node>(a0: rumormill::node::View<'a, N>) -> impl Iterator<Item = (rumormill::NodeId, &'a <N as rumormill::node::Node>::Durable)> { <rumormill::node::View<'a, N>>::down_nodes(a0) }
fn f16<'a, N: rumormill::node::Node, R: rumormill::node::Role>(a0: rumormill::node::View<'a, N>) -> impl Iterator<Item = (rumormill::NodeId, &'a <R as rumormill::node::Node>::Durable)> { <rumormill::node::View<'a, N>>::down_nodes_of::<R>(a0) }
fn f17<N, V: std::fmt::Debug + 'static>(a0: rumormill::node::Invariants<N>, a1: &'static str, a2: impl Fn(&N) -> V + 'static, a3: impl Fn(&V, &V) -> bool + 'static) -> rumormill::node::Invariants<N> { <rumormill::node::Invariants<N>>::monotonic::<V>(a0, a1, a2, a3) }
fn f18<N, V: std::fmt::Debug + 'static>(a0: rumormill::node::Invariants<N>, a1: &'static str, a2: impl Fn(&N) -> V + 'static, a3: impl Fn(&V, &V) -> bool + 'static) -> rumormill::node::Invariants<N> { <rumormill::node::Invariants<N>>::monotonic_across_restarts::<V>(a0, a1, a2, a3) }
fn f19<N, K, V, I>(a0: rumormill::node::Invariants<N>, a1: &'static str, a2: impl Fn(rumormill::NodeId, &N) -> I + 'static) -> rumormill::node::Invariants<N> where K: std::fmt::Debug + Eq + std::hash::Hash + 'static, V: std::fmt::Debug + PartialEq + 'static, I: IntoIterator<Item = (K, V)> { <rumormill::node::Invariants<N>>::agreed::<K, V, I>(a0, a1, a2) }
fn f20(a0: rumormill::run::MissingDurable) -> impl Clone + Send + Sync + std::fmt::Debug + std::fmt::Display { a0 }
use rumormill::prelude as _;
fn f21(a0: &mut rumormill::prelude::Members) { let _: &mut rumormill::id::Members = a0; }
fn f22(a0: &mut rumormill::prelude::NodeId) { let _: &mut rumormill::NodeId = a0; }
fn f23(a0: &mut rumormill::prelude::Value) { let _: &mut rumormill::Value = a0; }
fn f24(a0: &mut rumormill::prelude::ValueSet) { let _: &mut rumormill::ValueSet = a0; }
fn f25<T>(a0: &mut rumormill::prelude::Opaque<T>) { let _: &mut rumormill::library::Opaque<T> = a0; }
fn f26<T>(a0: &mut rumormill::prelude::Portable<T>) { let _: &mut rumormill::library::Portable<T> = a0; }
fn f27(a0: &mut rumormill::prelude::Ambient) { let _: &mut rumormill::node::Ambient = a0; }
fn f28(a0: &mut rumormill::prelude::Call) { let _: &mut rumormill::node::Call = a0; }
fn f29<'a, N: rumormill::node::Node>(a0: &mut rumormill::prelude::Context<'a, N>) { let _: &mut rumormill::node::Context<'a, N> = a0; }
fn f30(a0: &mut rumormill::prelude::Durability) { let _: &mut rumormill::node::Durability = a0; }
fn f31(a0: &mut rumormill::prelude::ErrorCode) { let _: &mut rumormill::node::ErrorCode = a0; }
use rumormill::prelude::Interface as _;
fn f32<N>(a0: &mut rumormill::prelude::Invariants<N>) { let _: &mut rumormill::node::Invariants<N> = a0; }
use rumormill::prelude::Node as _;
use rumormill::prelude::Role as _;
fn f33<A: rumormill::node::Node, B: rumormill::node::Node>(a0: &mut rumormill::prelude::Roles<A, B>) { let _: &mut rumormill::node::Roles<A, B> = a0; }
fn f34<'a, N>(a0: &mut rumormill::prelude::View<'a, N>) { let _: &mut rumormill::node::View<'a, N> = a0; }
fn f35(a0: &mut rumormill::prelude::Chance) { let _: &mut rumormill::ratio::Chance = a0; }
fn f36(a0: &mut rumormill::prelude::Key) { let _: &mut rumormill::rng::Key = a0; }
fn f37(a0: &mut rumormill::prelude::Stream) { let _: &mut rumormill::rng::Stream = a0; }
fn f38(a0: &mut rumormill::prelude::Span) { let _: &mut rumormill::time::Span = a0; }
fn f39(a0: &mut rumormill::prelude::Time) { let _: &mut rumormill::time::Time = a0; }
fn f40(a0: &mut rumormill::prelude::Load) { let _: &mut rumormill::workload::load::Load = a0; }
fn f41(a0: &mut rumormill::prelude::Citation) { let _: &mut rumormill::workload::Citation = a0; }
use rumormill::prelude::EntryOf as _;
fn f42(a0: &mut rumormill::prelude::Figure) { let _: &mut rumormill::figure::Figure = a0; }
fn f43<F>(a0: &mut rumormill::prelude::Judged<F>) { let _: &mut rumormill::workload::Judged<F> = a0; }
fn f44(a0: &mut rumormill::prelude::Metric) { let _: &mut rumormill::figure::Metric = a0; }
fn f45<Q>(a0: &mut rumormill::prelude::Operation<Q>) { let _: &mut rumormill::workload::Operation<Q> = a0; }
fn f46<A>(a0: &mut rumormill::prelude::Outcome<A>) { let _: &mut rumormill::workload::Outcome<A> = a0; }
fn f47(a0: &mut rumormill::prelude::Phase) { let _: &mut rumormill::workload::Phase = a0; }
fn f48(a0: &mut rumormill::prelude::Problem) { let _: &mut rumormill::workload::Problem = a0; }
fn f49(a0: &mut rumormill::prelude::ReadOrWrite) { let _: &mut rumormill::workload::Effects = a0; }
fn f50<'a>(a0: &mut rumormill::prelude::RunContext<'a>) { let _: &mut rumormill::workload::Facts<'a> = a0; }
use rumormill::prelude::Workload as _;
