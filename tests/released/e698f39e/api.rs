//! Uses every public item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0<'own, N, Own: rumormill::node::ClusterState<N>>(a0: &'own Own, a1: rumormill::NodeId) -> Option<&'own dyn std::any::Any> { <Own as rumormill::node::ClusterState<N>>::running_in_any_role(a0, a1) }
const _: () = {
    struct Own<N>(std::marker::PhantomData<fn(N)>);
    impl<N: 'static> rumormill::node::ClusterState<N> for Own<N> {
        fn time(self: &Self) -> rumormill::time::Time { loop {} }
        fn members(self: &Self) -> &rumormill::id::Members { loop {} }
        fn running(self: &Self, _: rumormill::NodeId) -> Option<&N> { loop {} }
        fn running_in_any_role(self: &Self, _: rumormill::NodeId) -> Option<&dyn std::any::Any> { loop {} }
    }
};
fn f1<Own: rumormill::node::Node>() -> bool { <Own as rumormill::node::Node>::IS_EXTERNAL }
fn f2<'own, Own: rumormill::node::Node>(a0: &'own Own) -> &'own dyn std::any::Any { <Own as rumormill::node::Node>::as_any_role(a0) }
const _: () = {
    struct Own<Workload, Config, Message, Timer, Durable>(std::marker::PhantomData<fn(Workload, Config, Message, Timer, Durable)>);
    impl<Workload: rumormill::node::Interface + 'static, Config: rumormill::node::Data + 'static, Message: rumormill::node::Data + 'static, Timer: Copy + Eq + std::hash::Hash + std::fmt::Debug + 'static, Durable: rumormill::node::Data + Default + 'static> rumormill::node::Node for Own<Workload, Config, Message, Timer, Durable> {
        type Workload = Workload;
        type Config = Config;
        type Message = Message;
        type Timer = Timer;
        type Durable = Durable;
        fn start(_: &<Self as rumormill::node::Node>::Config, _: <Self as rumormill::node::Node>::Durable, _: &mut rumormill::node::Context<'_, Self>) -> Self { loop {} }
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
        fn inspect_state(self: &Self) -> impl serde::ser::Serialize { () }
        fn snapshot(self: &Self) -> Option<Self> { loop {} }
        fn invariants() -> rumormill::node::Invariants<Self> { loop {} }
        const IS_EXTERNAL: bool = panic!();
        fn is_tick(_: &<Self as rumormill::node::Node>::Timer) -> bool { loop {} }
        fn as_any_role(self: &Self) -> &dyn std::any::Any { loop {} }
    }
};
fn f3<Own: rumormill::node::Role>(a0: Own) -> impl Sized + rumormill::node::Node { a0 }
fn f4<Own: rumormill::node::Role>() -> &'static str { <Own as rumormill::node::Role>::NAME }
fn f5<Own: rumormill::node::Role>() -> bool { <Own as rumormill::node::Role>::HAS_CLIENTS }
fn f6<Own: rumormill::node::Role>(a0: &<Own as rumormill::node::Node>::Config) -> u32 { <Own as rumormill::node::Role>::count(a0) }
const _: () = {
    struct Own<Workload, Config, Message, Timer, Durable>(std::marker::PhantomData<fn(Workload, Config, Message, Timer, Durable)>);
    impl<Workload: rumormill::node::Interface + 'static, Config: rumormill::node::Data + 'static, Message: rumormill::node::Data + 'static, Timer: Copy + Eq + std::hash::Hash + std::fmt::Debug + 'static, Durable: rumormill::node::Data + Default + 'static> rumormill::node::Node for Own<Workload, Config, Message, Timer, Durable> {
        type Workload = Workload;
        type Config = Config;
        type Message = Message;
        type Timer = Timer;
        type Durable = Durable;
        fn start(_: &<Self as rumormill::node::Node>::Config, _: <Self as rumormill::node::Node>::Durable, _: &mut rumormill::node::Context<'_, Self>) -> Self { loop {} }
        fn on_message(self: &mut Self, _: rumormill::NodeId, _: <Self as rumormill::node::Node>::Message, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_timer(self: &mut Self, _: <Self as rumormill::node::Node>::Timer, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
    }
    impl<Workload: rumormill::node::Interface + 'static, Config: rumormill::node::Data + 'static, Message: rumormill::node::Data + 'static, Timer: Copy + Eq + std::hash::Hash + std::fmt::Debug + 'static, Durable: rumormill::node::Data + Default + 'static> rumormill::node::Role for Own<Workload, Config, Message, Timer, Durable> {
        const NAME: &'static str = panic!();
    }
};
const _: () = {
    struct Own<Workload, Config, Message, Timer, Durable>(std::marker::PhantomData<fn(Workload, Config, Message, Timer, Durable)>);
    impl<Workload: rumormill::node::Interface + 'static, Config: rumormill::node::Data + 'static, Message: rumormill::node::Data + 'static, Timer: Copy + Eq + std::hash::Hash + std::fmt::Debug + 'static, Durable: rumormill::node::Data + Default + 'static> rumormill::node::Node for Own<Workload, Config, Message, Timer, Durable> {
        type Workload = Workload;
        type Config = Config;
        type Message = Message;
        type Timer = Timer;
        type Durable = Durable;
        fn start(_: &<Self as rumormill::node::Node>::Config, _: <Self as rumormill::node::Node>::Durable, _: &mut rumormill::node::Context<'_, Self>) -> Self { loop {} }
        fn on_message(self: &mut Self, _: rumormill::NodeId, _: <Self as rumormill::node::Node>::Message, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_timer(self: &mut Self, _: <Self as rumormill::node::Node>::Timer, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
    }
    impl<Workload: rumormill::node::Interface + 'static, Config: rumormill::node::Data + 'static, Message: rumormill::node::Data + 'static, Timer: Copy + Eq + std::hash::Hash + std::fmt::Debug + 'static, Durable: rumormill::node::Data + Default + 'static> rumormill::node::Role for Own<Workload, Config, Message, Timer, Durable> {
        const NAME: &'static str = panic!();
        const HAS_CLIENTS: bool = panic!();
        fn count(_: &<Self as rumormill::node::Node>::Config) -> u32 { loop {} }
    }
};
fn f7(a0: rumormill::watch::transcript::Window) -> rumormill::watch::recording::Recorder { rumormill::packets::new_recorder(a0) }
fn f8() { rumormill::packets::new_timeline(); }
fn f9<W: std::io::Write>(a0: W, a1: rumormill::watch::transcript::Window) -> rumormill::watch::transcript::Transcript<W> { rumormill::packets::new_transcript::<W>(a0, a1) }
fn f10<Own: rumormill::run::Protocol>(a0: &Own, a1: &rumormill::scenario::Choice) { <Own as rumormill::run::Protocol>::role_layout(a0, a1); }
fn f11<Own: rumormill::run::Protocol>(a0: &Own, a1: &rumormill::scenario::Scenario, a2: (), a3: &mut dyn rumormill::sim::Onlooker) -> rumormill::run::Summary { <Own as rumormill::run::Protocol>::run_steered_for_verdict(a0, a1, loop {}, a3) }
fn f12<Own: rumormill::run::Protocol>(a0: &Own) { <Own as rumormill::run::Protocol>::locate_clients(a0); }
fn f13(a0: &mut rumormill::run::Summary) { let _: &mut Vec<String> = &mut a0.programs.served_types; }
fn f14(a0: &mut rumormill::run::Summary) { let _: &mut Vec<(rumormill::time::Time, rumormill::time::Time)> = &mut a0.programs.long_stops; }
fn f15(a0: &mut rumormill::run::Summary) { let _: &mut Vec<String> = &mut a0.programs.inconclusive_kinds; }
fn f16(a0: &mut rumormill::run::Summary) { fn has(_: &(impl Sized + Clone + Eq + PartialEq + std::fmt::Debug)) {} has(&(*(*a0.programs.anchors.iter_mut().next().unwrap()).iter_mut().next().unwrap())); }
fn f17(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::time::Time = &mut (*(*a0.programs.anchors.iter_mut().next().unwrap()).iter_mut().next().unwrap()).fault; }
fn f18(a0: &mut rumormill::run::Summary) { let _: &mut String = &mut (*(*a0.programs.anchors.iter_mut().next().unwrap()).iter_mut().next().unwrap()).task; }
fn f19(a0: &mut rumormill::run::Summary) { let _: &mut u32 = &mut (*(*a0.programs.anchors.iter_mut().next().unwrap()).iter_mut().next().unwrap()).repetition; }
fn f20(a0: &mut rumormill::run::Summary) { let _: &mut String = &mut (*(*a0.programs.anchors.iter_mut().next().unwrap()).iter_mut().next().unwrap()).step; }
fn f21(a0: &mut rumormill::run::Summary) { let _: &mut u32 = &mut (*(*a0.programs.anchors.iter_mut().next().unwrap()).iter_mut().next().unwrap()).number; }
fn f22(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::NodeId = &mut (*(*a0.programs.anchors.iter_mut().next().unwrap()).iter_mut().next().unwrap()).node; }
fn f23(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::time::Span = &mut (*(*a0.programs.anchors.iter_mut().next().unwrap()).iter_mut().next().unwrap()).delay; }
fn f24(a0: &mut rumormill::scenario::Scenario) { let _: &mut Option<Vec<String>> = &mut (*a0.system.iter_mut().next().unwrap()).served; }
fn f25(a0: &mut rumormill::scenario::Scenario) { let _: &mut std::collections::BTreeMap<String, rumormill::time::Span> = &mut (*a0.system.iter_mut().next().unwrap()).limits; }
fn f26(a0: &mut rumormill::scenario::Scenario) { let _: &mut bool = &mut (*a0.system.iter_mut().next().unwrap()).strict_disk; }
fn f27(a0: &mut rumormill::scenario::Scenario) { let _: &mut bool = &mut (*a0.system.iter_mut().next().unwrap()).separate_changes; }
fn f28() -> rumormill::sim::FileCall { rumormill::sim::FileCall::Read }
fn f29() -> rumormill::sim::FileCall { rumormill::sim::FileCall::Lock }
fn f30() -> rumormill::sim::FileCall { rumormill::sim::FileCall::LockShared }
fn f31() -> rumormill::sim::FileCall { rumormill::sim::FileCall::Unlock }
fn f32<'a>(a0: rumormill::NodeId, a1: &'a str) -> rumormill::sim::Record<'a> { rumormill::sim::Record::ChangeLost(a0, a1) }
fn f33<'a>(a0: rumormill::NodeId, a1: &'a str) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Split(a0, a1) }
fn f34(a0: &mut rumormill::sim::fault::FaultKind) { let _: &mut bool = &mut (*match a0 { rumormill::sim::fault::FaultKind::FullDisk { 0: it, .. } => it, _ => loop {} }).refuses_appends; }
fn f35<Own: rumormill::wire::Payload>(a0: &Own) -> usize { <Own as rumormill::wire::Payload>::body_length(a0) }
fn f36<Own: rumormill::workload::FaultLog>(a0: &Own, a1: rumormill::NodeId) -> bool { <Own as rumormill::workload::FaultLog>::excuses_silence(a0, a1) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> std::fmt::Debug for Own<Any> {
        fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { loop {} }
    }
    impl<Any: 'static> rumormill::workload::FaultLog for Own<Any> {
        fn periods(self: &Self) -> Vec<rumormill::workload::FaultPeriod> { loop {} }
        fn gone(self: &Self) -> Vec<(rumormill::NodeId, rumormill::time::Time)> { loop {} }
        fn forgives_loss(self: &Self, _: rumormill::time::Time) -> bool { loop {} }
        fn excuses_silence(self: &Self, _: rumormill::NodeId) -> bool { loop {} }
    }
};
fn f37(a0: &mut rumormill::workload::evidence::LinearizabilityProof) { let _: &mut bool = &mut a0.is_of_model; }
fn f38<Own: rumormill::workload::model::Model>(a0: Own) -> impl Sized + Clone + std::fmt::Debug + Default + Eq + std::hash::Hash + 'static { a0 }
fn f39<Own: rumormill::workload::model::Model>() -> &'static str { <Own as rumormill::workload::model::Model>::NAME }
fn f40<Own: rumormill::workload::model::Model>(a0: <Own as rumormill::workload::model::Model>::Request) -> impl rumormill::node::Data { a0 }
fn f41<Own: rumormill::workload::model::Model>(a0: <Own as rumormill::workload::model::Model>::Response) -> impl rumormill::node::Data + PartialEq { a0 }
fn f42<Own: rumormill::workload::model::Model>(a0: &mut Own, a1: &<Own as rumormill::workload::model::Model>::Request) -> <Own as rumormill::workload::model::Model>::Response { <Own as rumormill::workload::model::Model>::apply(a0, a1) }
fn f43<Own: rumormill::workload::model::Model>(a0: &mut rumormill::rng::Stream) -> <Own as rumormill::workload::model::Model>::Request { <Own as rumormill::workload::model::Model>::draw(a0) }
fn f44<Own: rumormill::workload::model::Model>(a0: &<Own as rumormill::workload::model::Model>::Request) -> bool { <Own as rumormill::workload::model::Model>::is_read(a0) }
fn f45<Own: rumormill::workload::model::Model>(a0: &<Own as rumormill::workload::model::Model>::Request) -> Option<rumormill::Value> { <Own as rumormill::workload::model::Model>::key(a0) }
const _: () = {
    struct Own<Request, Response>(std::marker::PhantomData<fn(Request, Response)>);
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + PartialEq + 'static> Clone for Own<Request, Response> {
        fn clone(&self) -> Self { loop {} }
    }
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + PartialEq + 'static> std::fmt::Debug for Own<Request, Response> {
        fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { loop {} }
    }
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + PartialEq + 'static> Default for Own<Request, Response> {
        fn default() -> Self { loop {} }
    }
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + PartialEq + 'static> Eq for Own<Request, Response> {
    }
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + PartialEq + 'static> PartialEq for Own<Request, Response> {
        fn eq(&self, _: &Self) -> bool { loop {} }
    }
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + PartialEq + 'static> std::hash::Hash for Own<Request, Response> {
        fn hash<H: std::hash::Hasher>(&self, _: &mut H) { loop {} }
    }
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + PartialEq + 'static> rumormill::workload::model::Model for Own<Request, Response> {
        const NAME: &'static str = panic!();
        type Request = Request;
        type Response = Response;
        fn apply(self: &mut Self, _: &<Self as rumormill::workload::model::Model>::Request) -> <Self as rumormill::workload::model::Model>::Response { loop {} }
        fn draw(_: &mut rumormill::rng::Stream) -> <Self as rumormill::workload::model::Model>::Request { loop {} }
    }
};
const _: () = {
    struct Own<Request, Response>(std::marker::PhantomData<fn(Request, Response)>);
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + PartialEq + 'static> Clone for Own<Request, Response> {
        fn clone(&self) -> Self { loop {} }
    }
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + PartialEq + 'static> std::fmt::Debug for Own<Request, Response> {
        fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { loop {} }
    }
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + PartialEq + 'static> Default for Own<Request, Response> {
        fn default() -> Self { loop {} }
    }
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + PartialEq + 'static> Eq for Own<Request, Response> {
    }
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + PartialEq + 'static> PartialEq for Own<Request, Response> {
        fn eq(&self, _: &Self) -> bool { loop {} }
    }
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + PartialEq + 'static> std::hash::Hash for Own<Request, Response> {
        fn hash<H: std::hash::Hasher>(&self, _: &mut H) { loop {} }
    }
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + PartialEq + 'static> rumormill::workload::model::Model for Own<Request, Response> {
        const NAME: &'static str = panic!();
        type Request = Request;
        type Response = Response;
        fn apply(self: &mut Self, _: &<Self as rumormill::workload::model::Model>::Request) -> <Self as rumormill::workload::model::Model>::Response { loop {} }
        fn draw(_: &mut rumormill::rng::Stream) -> <Self as rumormill::workload::model::Model>::Request { loop {} }
        fn is_read(_: &<Self as rumormill::workload::model::Model>::Request) -> bool { loop {} }
        fn key(_: &<Self as rumormill::workload::model::Model>::Request) -> Option<rumormill::Value> { loop {} }
    }
};
fn f46<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: rumormill::cluster::Builder<N>, a1: &str, a2: f64) -> rumormill::cluster::Builder<N> { <rumormill::cluster::Builder<N>>::rare_path(a0, a1, a2) }
fn f47<'a, N: rumormill::node::Node>(a0: &mut rumormill::node::Context<'a, N>, a1: &'static str) -> bool { <rumormill::node::Context<'a, N>>::rare_path(a0, a1) }
fn f48<N: rumormill::node::Node>(a0: &mut rumormill::node::Outbox<N>, a1: &mut Option<Box<rumormill::node::Outbox<N>>>) -> Option<Box<rumormill::node::Outbox<N>>> { <rumormill::node::Outbox<N>>::move_blocked_to(a0, a1) }
const _: &'static [&'static str] = <rumormill::sim::FileCall>::IDS;
fn f49<'a, N: rumormill::node::Node, R: rumormill::node::Role>(a0: rumormill::node::View<'a, N>) -> impl Iterator<Item = (rumormill::NodeId, &'a R)> { <rumormill::node::View<'a, N>>::nodes_of::<R>(a0) }
fn f50<A: rumormill::node::Node + std::fmt::Debug, B: rumormill::node::Node + std::fmt::Debug>(a0: rumormill::node::Roles<A, B>) -> impl std::fmt::Debug { a0 }
fn f51(a0: rumormill::process::Observed) -> impl Clone { a0 }
fn f52(a0: rumormill::wire::SendFailure) -> impl std::hash::Hash { a0 }
fn f53<M>(a0: rumormill::workload::model::Linearizable<M>) -> impl std::fmt::Debug { a0 }
fn f54<M: rumormill::workload::model::Model>(a0: rumormill::workload::model::Linearizable<M>) -> impl rumormill::node::Interface<Request = <M as rumormill::workload::model::Model>::Request, Response = <M as rumormill::workload::model::Model>::Response, Event = ()> + rumormill::workload::Workload<Config = rumormill::workload::load::Load, Witness = (), Figures = ()> { a0 }
