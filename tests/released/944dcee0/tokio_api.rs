//! Uses every public item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0<Own: rumormill_tokio::AsyncNode>() -> rumormill_node::node::Files { <Own as rumormill_tokio::AsyncNode>::FILES }
fn f1<Own: rumormill_tokio::AsyncNode>() -> &'static [&'static str] { <Own as rumormill_tokio::AsyncNode>::ALLOWED_PANICS }
const _: () = {
    struct Own<Workload, Config, Message, Durable>(std::marker::PhantomData<fn(Workload, Config, Message, Durable)>);
    impl<Workload: rumormill_node::node::Interface + 'static, Config: rumormill_node::node::Data + 'static, Message: rumormill_node::node::Data + 'static, Durable: rumormill_node::node::Data + Default + 'static> rumormill_tokio::AsyncNode for Own<Workload, Config, Message, Durable> {
        const ABOUT: &'static str = panic!();
        type Workload = Workload;
        type Config = Config;
        type Message = Message;
        type Durable = Durable;
        const DURABILITY: rumormill_node::node::Durability = panic!();
        const FILES: rumormill_node::node::Files = panic!();
        const AMBIENT: rumormill_node::node::Ambient = panic!();
        const ALLOWED_PANICS: &'static [&'static str] = panic!();
        const STREAM_TIMEOUT: std::time::Duration = panic!();
        async fn start(_: rumormill_tokio::Host<Self>) -> Self { loop {} }
        async fn on_request(self: &Self, _: rumormill_tokio::RequestOf<Self>) -> Result<rumormill_tokio::ResponseOf<Self>, rumormill_node::node::Rejection> { loop {} }
        async fn on_message(self: &Self, _: rumormill_node::NodeId, _: <Self as rumormill_tokio::AsyncNode>::Message) -> Option<<Self as rumormill_tokio::AsyncNode>::Message> { loop {} }
        fn inspect_state(self: &Self) -> impl serde::ser::Serialize { () }
        fn invariants() -> rumormill_node::node::Invariants<rumormill_tokio::Async<Self>> { loop {} }
    }
};
const _: std::time::Duration = rumormill_tokio::LINUX_TIMEOUTS;
fn f2() -> rumormill_tokio::Timer { rumormill_tokio::Timer::Files }
fn f3<A: rumormill_tokio::AsyncNode<Workload = rumormill_node::workload::replicated_log::ReplicatedLog>>(a0: &rumormill_tokio::Host<A>) -> rumormill_tokio::Proposals<A> { <rumormill_tokio::Proposals<A>>::new(a0) }
fn f4<A: rumormill_tokio::AsyncNode<Workload = rumormill_node::workload::replicated_log::ReplicatedLog>>(a0: &rumormill_tokio::Proposals<A>, a1: u64) -> impl std::future::Future<Output = rumormill_node::workload::replicated_log::Response> { <rumormill_tokio::Proposals<A>>::insert(a0, a1) }
fn f5<A: rumormill_tokio::AsyncNode<Workload = rumormill_node::workload::replicated_log::ReplicatedLog>>(a0: &rumormill_tokio::Proposals<A>, a1: u64, a2: Option<u64>) { <rumormill_tokio::Proposals<A>>::commit(a0, a1, a2) }
fn f6<A: rumormill_tokio::AsyncNode<Workload = rumormill_node::workload::channel::Channel>>(a0: &rumormill_tokio::Host<A>) -> rumormill_tokio::Inbox<A> { <rumormill_tokio::Inbox<A>>::new(a0) }
fn f7<A: rumormill_tokio::AsyncNode<Workload = rumormill_node::workload::channel::Channel>>(a0: &mut rumormill_tokio::Inbox<A>, a1: &[u8]) { <rumormill_tokio::Inbox<A>>::receive(a0, a1) }
async fn f8<A: rumormill_tokio::AsyncNode>(a0: &rumormill_tokio::Host<A>) { <rumormill_tokio::Host<A>>::wait_for_topology(a0).await }
fn f9<A: rumormill_tokio::AsyncNode>(a0: rumormill_tokio::Inbox<A>) -> impl std::fmt::Debug { a0 }
fn f10<A: rumormill_tokio::AsyncNode>(a0: rumormill_tokio::Proposals<A>) -> impl Clone + std::fmt::Debug { a0 }
fn f11(a0: &mut rumormill_tokio::prelude::Files) { let _: &mut rumormill_node::node::Files = a0; }
