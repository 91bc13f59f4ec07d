//! Uses every documented item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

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
        const FILES: rumormill::node::Files = panic!();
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
        fn explain_silence(self: &Self) -> Vec<String> { loop {} }
        fn classify_message(_: &<Self as rumormill::node::Node>::Message) -> u64 { loop {} }
        fn snapshot(self: &Self) -> Option<Self> { loop {} }
        fn invariants() -> rumormill::node::Invariants<Self> { loop {} }
    }
};
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::run::Protocol for Own<Any> {
        fn in_full(self: &Self, _: &rumormill::scenario::Scenario, _: &rumormill::scenario::document::Document) -> Result<rumormill::scenario::Scenario, rumormill::scenario::document::Misfit> { loop {} }
        fn drawn(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::run::Drawn { loop {} }
        fn run(self: &Self, _: &rumormill::scenario::Scenario, _: Option<rumormill::rng::Reseed>, _: Option<&mut dyn rumormill::sim::Onlooker>) -> rumormill::run::Summary { loop {} }
        fn run_with(self: &Self, _: &rumormill::scenario::Scenario, _: rumormill::run::RunOptions<'_>) -> rumormill::run::Summary { loop {} }
        fn run_without_digest(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::run::Summary { loop {} }
        fn run_for(self: &Self, _: &rumormill::scenario::Scenario, _: &[&str]) -> rumormill::run::Summary { loop {} }
        fn trials<'a>(self: &'a Self, _: &'a rumormill::scenario::Scenario) -> Box<dyn rumormill::run::Trials + 'a> { loop {} }
        fn find_missing_durable(self: &Self, _: &rumormill::scenario::Scenario) -> Vec<rumormill::run::MissingDurable> { loop {} }
        fn has_streams(self: &Self) -> bool { loop {} }
        fn has_files(self: &Self) -> bool { loop {} }
        fn arguments(self: &Self) -> &str { loop {} }
    }
};
fn f0(a0: &mut rumormill::sim::FileOperation) { let _: &mut Vec<u64> = &mut a0.offsets; }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::sim::Onlooker for Own<Any> {
        fn see(self: &mut Self, _: rumormill::time::Time, _: &rumormill::sim::Record<'_>) { loop {} }
        fn wants_logs(self: &Self) -> bool { loop {} }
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
        fn witness(_: &rumormill::id::Members) -> <Self as rumormill::workload::Workload>::Witness { loop {} }
        fn judge(_: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>) -> rumormill::workload::Judged<<Self as rumormill::workload::Workload>::Figures> { loop {} }
        fn judge_by(_: &<Self as rumormill::workload::Workload>::Config, _: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>) -> rumormill::workload::Judged<<Self as rumormill::workload::Workload>::Figures> { loop {} }
        fn judge_for(_: &<Self as rumormill::workload::Workload>::Config, _: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>, _: &[&str]) -> rumormill::workload::Judged<<Self as rumormill::workload::Workload>::Figures> { loop {} }
        fn verdict(_: &<Self as rumormill::workload::Workload>::Config, _: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>) -> rumormill::workload::Verdict { loop {} }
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
        const INFERS_BEYOND_ELLE: bool = panic!();
        type Held = Held;
        fn written(_: Option<<Self as rumormill::workload::txn::step::Store>::Held>, _: rumormill::Value) -> <Self as rumormill::workload::txn::step::Store>::Held { loop {} }
        fn advice(_: &rumormill::Value) -> &'static str { loop {} }
        fn evidence<'a>(_: &rumormill::workload::txn::history::History<'a, Self>, _: rumormill::workload::txn::evidence::Rigour) -> rumormill::workload::txn::evidence::Evidence<'a> { loop {} }
    }
};
