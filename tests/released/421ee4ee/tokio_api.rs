//! Uses every public item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0<Own: rumormill_tokio::AsyncNode>(a0: Own) -> impl Sized + Sized + 'static { a0 }
fn f1<Own: rumormill_tokio::AsyncNode>() -> &'static str { <Own as rumormill_tokio::AsyncNode>::ABOUT }
fn f2<Own: rumormill_tokio::AsyncNode>(a0: <Own as rumormill_tokio::AsyncNode>::Workload) -> impl rumormill_node::node::Interface { a0 }
fn f3<Own: rumormill_tokio::AsyncNode>(a0: <Own as rumormill_tokio::AsyncNode>::Config) -> impl rumormill_node::node::Data { a0 }
fn f4<Own: rumormill_tokio::AsyncNode>(a0: <Own as rumormill_tokio::AsyncNode>::Message) -> impl rumormill_node::node::Data { a0 }
fn f5<Own: rumormill_tokio::AsyncNode>(a0: <Own as rumormill_tokio::AsyncNode>::Durable) -> impl rumormill_node::node::Data + Default { a0 }
fn f6<Own: rumormill_tokio::AsyncNode>() -> rumormill_node::node::Durability { <Own as rumormill_tokio::AsyncNode>::DURABILITY }
fn f7<Own: rumormill_tokio::AsyncNode>() -> rumormill_node::node::Ambient { <Own as rumormill_tokio::AsyncNode>::AMBIENT }
fn f8<Own: rumormill_tokio::AsyncNode>() -> std::time::Duration { <Own as rumormill_tokio::AsyncNode>::STREAM_TIMEOUT }
async fn f9<Own: rumormill_tokio::AsyncNode>(a0: rumormill_tokio::Host<Own>) -> Own { <Own as rumormill_tokio::AsyncNode>::start(a0).await }
async fn f10<Own: rumormill_tokio::AsyncNode>(a0: &Own, a1: rumormill_tokio::RequestOf<Own>) -> Result<rumormill_tokio::ResponseOf<Own>, rumormill_node::node::Rejection> { <Own as rumormill_tokio::AsyncNode>::on_request(a0, a1).await }
async fn f11<Own: rumormill_tokio::AsyncNode>(a0: &Own, a1: rumormill_node::NodeId, a2: <Own as rumormill_tokio::AsyncNode>::Message) -> Option<<Own as rumormill_tokio::AsyncNode>::Message> { <Own as rumormill_tokio::AsyncNode>::on_message(a0, a1, a2).await }
fn f12<Own: rumormill_tokio::AsyncNode>(a0: &Own) -> impl serde::ser::Serialize { <Own as rumormill_tokio::AsyncNode>::inspect_state(a0) }
fn f13<Own: rumormill_tokio::AsyncNode>() -> rumormill_node::node::Invariants<rumormill_tokio::Async<Own>> { <Own as rumormill_tokio::AsyncNode>::invariants() }
const _: () = {
    struct Own<Workload, Config, Message, Durable>(std::marker::PhantomData<fn(Workload, Config, Message, Durable)>);
    impl<Workload: rumormill_node::node::Interface + 'static, Config: rumormill_node::node::Data + 'static, Message: rumormill_node::node::Data + 'static, Durable: rumormill_node::node::Data + Default + 'static> rumormill_tokio::AsyncNode for Own<Workload, Config, Message, Durable> {
        type Workload = Workload;
        type Config = Config;
        type Message = Message;
        type Durable = Durable;
        async fn start(_: rumormill_tokio::Host<Self>) -> Self { loop {} }
    }
};
const _: () = {
    struct Own<Workload, Config, Message, Durable>(std::marker::PhantomData<fn(Workload, Config, Message, Durable)>);
    impl<Workload: rumormill_node::node::Interface + 'static, Config: rumormill_node::node::Data + 'static, Message: rumormill_node::node::Data + 'static, Durable: rumormill_node::node::Data + Default + 'static> rumormill_tokio::AsyncNode for Own<Workload, Config, Message, Durable> {
        const ABOUT: &'static str = panic!();
        type Workload = Workload;
        type Config = Config;
        type Message = Message;
        type Durable = Durable;
        const DURABILITY: rumormill_node::node::Durability = panic!();
        const AMBIENT: rumormill_node::node::Ambient = panic!();
        const STREAM_TIMEOUT: std::time::Duration = panic!();
        async fn start(_: rumormill_tokio::Host<Self>) -> Self { loop {} }
        async fn on_request(self: &Self, _: rumormill_tokio::RequestOf<Self>) -> Result<rumormill_tokio::ResponseOf<Self>, rumormill_node::node::Rejection> { loop {} }
        async fn on_message(self: &Self, _: rumormill_node::NodeId, _: <Self as rumormill_tokio::AsyncNode>::Message) -> Option<<Self as rumormill_tokio::AsyncNode>::Message> { loop {} }
        fn inspect_state(self: &Self) -> impl serde::ser::Serialize { () }
        fn invariants() -> rumormill_node::node::Invariants<rumormill_tokio::Async<Self>> { loop {} }
    }
};
fn f14<Own: rumormill_tokio::AsyncRole>(a0: Own) -> impl Sized + rumormill_tokio::AsyncNode { a0 }
fn f15<Own: rumormill_tokio::AsyncRole>() -> &'static str { <Own as rumormill_tokio::AsyncRole>::NAME }
fn f16<Own: rumormill_tokio::AsyncRole>() -> bool { <Own as rumormill_tokio::AsyncRole>::HAS_CLIENTS }
fn f17<Own: rumormill_tokio::AsyncRole>(a0: &<Own as rumormill_tokio::AsyncNode>::Config) -> u32 { <Own as rumormill_tokio::AsyncRole>::count(a0) }
const _: () = {
    struct Own<Workload, Config, Message, Durable>(std::marker::PhantomData<fn(Workload, Config, Message, Durable)>);
    impl<Workload: rumormill_node::node::Interface + 'static, Config: rumormill_node::node::Data + 'static, Message: rumormill_node::node::Data + 'static, Durable: rumormill_node::node::Data + Default + 'static> rumormill_tokio::AsyncNode for Own<Workload, Config, Message, Durable> {
        type Workload = Workload;
        type Config = Config;
        type Message = Message;
        type Durable = Durable;
        async fn start(_: rumormill_tokio::Host<Self>) -> Self { loop {} }
    }
    impl<Workload: rumormill_node::node::Interface + 'static, Config: rumormill_node::node::Data + 'static, Message: rumormill_node::node::Data + 'static, Durable: rumormill_node::node::Data + Default + 'static> rumormill_tokio::AsyncRole for Own<Workload, Config, Message, Durable> {
        const NAME: &'static str = panic!();
    }
};
const _: () = {
    struct Own<Workload, Config, Message, Durable>(std::marker::PhantomData<fn(Workload, Config, Message, Durable)>);
    impl<Workload: rumormill_node::node::Interface + 'static, Config: rumormill_node::node::Data + 'static, Message: rumormill_node::node::Data + 'static, Durable: rumormill_node::node::Data + Default + 'static> rumormill_tokio::AsyncNode for Own<Workload, Config, Message, Durable> {
        type Workload = Workload;
        type Config = Config;
        type Message = Message;
        type Durable = Durable;
        async fn start(_: rumormill_tokio::Host<Self>) -> Self { loop {} }
    }
    impl<Workload: rumormill_node::node::Interface + 'static, Config: rumormill_node::node::Data + 'static, Message: rumormill_node::node::Data + 'static, Durable: rumormill_node::node::Data + Default + 'static> rumormill_tokio::AsyncRole for Own<Workload, Config, Message, Durable> {
        const NAME: &'static str = panic!();
        const HAS_CLIENTS: bool = panic!();
        fn count(_: &<Self as rumormill_tokio::AsyncNode>::Config) -> u32 { loop {} }
    }
};
fn f18<A>(a0: &mut rumormill_tokio::EventOf<A>) where A: rumormill_tokio::AsyncNode { let _: &mut <<A as rumormill_tokio::AsyncNode>::Workload as rumormill_node::node::Interface>::Event = a0; }
fn f19<A>(a0: &mut rumormill_tokio::RequestOf<A>) where A: rumormill_tokio::AsyncNode { let _: &mut <<A as rumormill_tokio::AsyncNode>::Workload as rumormill_node::node::Interface>::Request = a0; }
fn f20<A>(a0: &mut rumormill_tokio::ResponseOf<A>) where A: rumormill_tokio::AsyncNode { let _: &mut <<A as rumormill_tokio::AsyncNode>::Workload as rumormill_node::node::Interface>::Response = a0; }
fn f21() -> rumormill_tokio::Timer { rumormill_tokio::Timer::Wake }
fn f22() -> rumormill_tokio::Timer { rumormill_tokio::Timer::Streams }
fn f23(a0: u64) -> rumormill_tokio::Timer { rumormill_tokio::Timer::Synced(a0) }
fn f24<T>(a0: rumormill_node::node::ErrorCode, a1: impl std::fmt::Display) -> Result<T, rumormill_node::node::Rejection> { rumormill_tokio::reject::<T>(a0, a1) }
fn f25(a0: &rumormill_tokio::ByteStream) -> rumormill_node::NodeId { <rumormill_tokio::ByteStream>::peer(a0) }
fn f26<'own, A: rumormill_tokio::AsyncNode>(a0: &'own rumormill_tokio::Async<A>) -> Option<&'own A> { <rumormill_tokio::Async<A>>::started(a0) }
fn f27<'own, A: rumormill_tokio::AsyncNode>(a0: &'own rumormill_tokio::Async<A>) -> &'own rumormill_tokio::Host<A> { <rumormill_tokio::Async<A>>::host(a0) }
async fn f28(a0: &mut rumormill_tokio::Listener) -> rumormill_tokio::ByteStream { <rumormill_tokio::Listener>::accept(a0).await }
fn f29(a0: &mut rumormill_tokio::Listener, a1: &mut std::task::Context<'_>) -> std::task::Poll<rumormill_tokio::ByteStream> { <rumormill_tokio::Listener>::poll_accept(a0, a1) }
fn f30<M>(a0: M) -> rumormill_tokio::Envelope<M> { <rumormill_tokio::Envelope<M>>::of_send(a0) }
fn f31<M>(a0: M) -> rumormill_tokio::Envelope<M> { <rumormill_tokio::Envelope<M>>::of_call(a0) }
fn f32<'own, M>(a0: &'own rumormill_tokio::Envelope<M>) -> Option<&'own M> { <rumormill_tokio::Envelope<M>>::message(a0) }
async fn f33<A: rumormill_tokio::AsyncNode>(a0: &mut rumormill_tokio::Replies<A>) -> Option<(rumormill_node::NodeId, <A as rumormill_tokio::AsyncNode>::Message)> { <rumormill_tokio::Replies<A>>::next(a0).await }
async fn f34<A: rumormill_tokio::AsyncNode>(a0: rumormill_tokio::Replies<A>, a1: usize) -> Vec<(rumormill_node::NodeId, <A as rumormill_tokio::AsyncNode>::Message)> { <rumormill_tokio::Replies<A>>::take(a0, a1).await }
fn f35<'own, A: rumormill_tokio::AsyncNode>(a0: &'own rumormill_tokio::Host<A>) -> &'own <A as rumormill_tokio::AsyncNode>::Config { <rumormill_tokio::Host<A>>::config(a0) }
fn f36<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>) -> rumormill_node::NodeId { <rumormill_tokio::Host<A>>::me(a0) }
fn f37<'own, A: rumormill_tokio::AsyncNode>(a0: &'own rumormill_tokio::Host<A>) -> &'own rumormill_node::Members { <rumormill_tokio::Host<A>>::nodes(a0) }
fn f38<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>) -> impl Iterator<Item = rumormill_node::NodeId> { <rumormill_tokio::Host<A>>::peers(a0) }
fn f39<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>) -> Vec<rumormill_node::NodeId> { <rumormill_tokio::Host<A>>::neighbours(a0) }
fn f40<A: rumormill_tokio::AsyncNode, C: rumormill_node::Node<Config = <A as rumormill_tokio::AsyncNode>::Config>, R: rumormill_tokio::AsyncRole>(a0: &rumormill_tokio::Host<A>) -> Vec<rumormill_node::NodeId> { <rumormill_tokio::Host<A>>::nodes_of::<C, R>(a0) }
fn f41<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>) -> rumormill_node::prelude::Time { <rumormill_tokio::Host<A>>::now(a0) }
fn f42<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>) -> rumormill_node::prelude::Stream { <rumormill_tokio::Host<A>>::rng(a0) }
fn f43<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>, a1: &'static str) -> bool { <rumormill_tokio::Host<A>>::rare_path(a0, a1) }
fn f44<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>, a1: impl std::fmt::Display) { <rumormill_tokio::Host<A>>::note(a0, a1) }
fn f45<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>, a1: rumormill_tokio::EventOf<A>) { <rumormill_tokio::Host<A>>::emit(a0, a1) }
fn f46<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>, a1: rumormill_node::NodeId, a2: <A as rumormill_tokio::AsyncNode>::Message) { <rumormill_tokio::Host<A>>::send(a0, a1, a2) }
fn f47<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>, a1: rumormill_node::NodeId, a2: <A as rumormill_tokio::AsyncNode>::Message) -> impl std::future::Future<Output = <A as rumormill_tokio::AsyncNode>::Message> { <rumormill_tokio::Host<A>>::call(a0, a1, a2) }
fn f48<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>, a1: impl IntoIterator<Item = rumormill_node::NodeId>, a2: <A as rumormill_tokio::AsyncNode>::Message) -> rumormill_tokio::Replies<A> { <rumormill_tokio::Host<A>>::call_all(a0, a1, a2) }
async fn f49<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>, a1: rumormill_node::service::Service, a2: rumormill_node::service::Ask) -> Result<rumormill_node::service::Answer, rumormill_node::node::Rejection> { <rumormill_tokio::Host<A>>::ask(a0, a1, a2).await }
fn f50<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>, a1: u16) -> std::io::Result<rumormill_tokio::Listener> { <rumormill_tokio::Host<A>>::listen(a0, a1) }
fn f51<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>, a1: rumormill_node::NodeId, a2: u16) -> impl std::future::Future<Output = std::io::Result<rumormill_tokio::ByteStream>> { <rumormill_tokio::Host<A>>::connect(a0, a1, a2) }
fn f52<A: rumormill_tokio::AsyncNode, T>(a0: &rumormill_tokio::Host<A>, a1: impl FnOnce(&mut <A as rumormill_tokio::AsyncNode>::Durable) -> T) -> T { <rumormill_tokio::Host<A>>::disk::<T>(a0, a1) }
fn f53<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>) -> impl std::future::Future<Output = ()> { <rumormill_tokio::Host<A>>::sync(a0) }
fn f54<A: rumormill_tokio::AsyncNode>(a0: rumormill_tokio::Async<A>) -> impl rumormill_node::Node<Workload = <A as rumormill_tokio::AsyncNode>::Workload, Config = <A as rumormill_tokio::AsyncNode>::Config, Message = rumormill_tokio::Envelope<<A as rumormill_tokio::AsyncNode>::Message>, Timer = rumormill_tokio::Timer, Durable = <A as rumormill_tokio::AsyncNode>::Durable> + std::ops::Deref<Target = A> { a0 }
fn f55<A: rumormill_tokio::AsyncNode + std::fmt::Debug>(a0: rumormill_tokio::Async<A>) -> impl std::fmt::Debug { a0 }
fn f56<A: rumormill_tokio::AsyncRole>(a0: rumormill_tokio::Async<A>) -> impl rumormill_node::node::Role { a0 }
fn f57(a0: rumormill_tokio::ByteStream) -> impl Send + Sync + std::fmt::Debug + tokio::io::AsyncRead + tokio::io::AsyncWrite { a0 }
fn f58<'de, M: serde::de::Deserialize<'de>>(a0: rumormill_tokio::Envelope<M>) -> impl serde::de::Deserialize<'de> { a0 }
fn f59<M: Clone>(a0: rumormill_tokio::Envelope<M>) -> impl Clone { a0 }
fn f60<M: serde::ser::Serialize>(a0: rumormill_tokio::Envelope<M>) -> impl serde::ser::Serialize { a0 }
fn f61<M: std::fmt::Debug>(a0: rumormill_tokio::Envelope<M>) -> impl std::fmt::Debug { a0 }
fn f62<M: std::hash::Hash>(a0: rumormill_tokio::Envelope<M>) -> impl std::hash::Hash { a0 }
fn f63<A: rumormill_tokio::AsyncNode>(a0: rumormill_tokio::Host<A>) -> impl Clone + std::fmt::Debug { a0 }
fn f64(a0: rumormill_tokio::Listener) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f65<A: rumormill_tokio::AsyncNode>(a0: rumormill_tokio::Replies<A>) -> impl std::fmt::Debug { a0 }
fn f66(a0: rumormill_tokio::Timer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
use rumormill_tokio::prelude as _;
fn f67(a0: &mut rumormill_tokio::prelude::NodeId) { let _: &mut rumormill_node::NodeId = a0; }
fn f68(a0: &mut rumormill_tokio::prelude::Value) { let _: &mut rumormill_node::Value = a0; }
fn f69(a0: &mut rumormill_tokio::prelude::ValueSet) { let _: &mut rumormill_node::ValueSet = a0; }
fn f70<T>(a0: &mut rumormill_tokio::prelude::Opaque<T>) { let _: &mut rumormill_node::library::Opaque<T> = a0; }
fn f71(a0: &mut rumormill_tokio::prelude::Packet) { let _: &mut rumormill_node::library::Packet = a0; }
fn f72<T>(a0: &mut rumormill_tokio::prelude::Portable<T>) { let _: &mut rumormill_node::library::Portable<T> = a0; }
fn f73(a0: &mut rumormill_tokio::prelude::Ambient) { let _: &mut rumormill_node::node::Ambient = a0; }
fn f74(a0: &mut rumormill_tokio::prelude::Durability) { let _: &mut rumormill_node::node::Durability = a0; }
fn f75(a0: &mut rumormill_tokio::prelude::ErrorCode) { let _: &mut rumormill_node::node::ErrorCode = a0; }
fn f76<N>(a0: &mut rumormill_tokio::prelude::Invariants<N>) { let _: &mut rumormill_node::node::Invariants<N> = a0; }
fn f77(a0: &mut rumormill_tokio::prelude::Rejection) { let _: &mut rumormill_node::node::Rejection = a0; }
fn f78<A: rumormill_node::Node, B: rumormill_node::Node>(a0: &mut rumormill_tokio::prelude::Roles<A, B>) { let _: &mut rumormill_node::node::Roles<A, B> = a0; }
fn f79<'a, N>(a0: &mut rumormill_tokio::prelude::View<'a, N>) { let _: &mut rumormill_node::node::View<'a, N> = a0; }
fn f80(a0: &mut rumormill_tokio::prelude::Span) { let _: &mut rumormill_node::prelude::Span = a0; }
fn f81(a0: &mut rumormill_tokio::prelude::Time) { let _: &mut rumormill_node::prelude::Time = a0; }
fn f82<A: rumormill_tokio::AsyncNode>(a0: &mut rumormill_tokio::prelude::Async<A>) { let _: &mut rumormill_tokio::Async<A> = a0; }
use rumormill_tokio::prelude::AsyncNode as _;
use rumormill_tokio::prelude::AsyncRole as _;
fn f83<A: rumormill_tokio::AsyncNode>(a0: &mut rumormill_tokio::prelude::Host<A>) { let _: &mut rumormill_tokio::Host<A> = a0; }
use rumormill_tokio::prelude::reject as _;
