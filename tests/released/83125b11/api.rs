//! Uses every public item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0(a0: &rumormill::epidemic::Setting, a1: u64, a2: u64, a3: usize, a4: &std::sync::atomic::AtomicBool, a5: impl FnMut(u64)) -> Result<rumormill::epidemic::monte_carlo::Trials, rumormill::epidemic::monte_carlo::Refusal> { rumormill::epidemic::monte_carlo::trials_with_progress(a0, a1, a2, a3, a4, a5) }
fn f1(a0: u32) -> rumormill::explore::LeftOut { rumormill::explore::LeftOut::UnfinishedRuns(a0) }
fn f2(a0: u32) -> rumormill::explore::LeftOut { rumormill::explore::LeftOut::MoreDeviations(a0) }
fn f3(a0: Vec<rumormill::explore::Kind>) -> rumormill::explore::LeftOut { rumormill::explore::LeftOut::Kinds(a0) }
fn f4(a0: rumormill::time::Time) -> rumormill::explore::LeftOut { rumormill::explore::LeftOut::Before(a0) }
fn f5(a0: rumormill::time::Time) -> rumormill::explore::LeftOut { rumormill::explore::LeftOut::From(a0) }
fn f6(a0: rumormill::id::NodeSet) -> rumormill::explore::LeftOut { rumormill::explore::LeftOut::OtherNodes(a0) }
fn f7(a0: u64) -> rumormill::explore::LeftOut { rumormill::explore::LeftOut::DiskStates(a0) }
fn f8(a0: u64) -> rumormill::explore::LeftOut { rumormill::explore::LeftOut::UnknownVerdicts(a0) }
fn f9(a0: u64) -> rumormill::explore::LeftOut { rumormill::explore::LeftOut::NoDiskLeft(a0) }
fn f10(a0: rumormill::time::Span) -> rumormill::explore::LeftOut { rumormill::explore::LeftOut::OtherOutages(a0) }
fn f11() -> rumormill::explore::LeftOut { rumormill::explore::LeftOut::OtherArrivals }
fn f12() -> rumormill::explore::LeftOut { rumormill::explore::LeftOut::OtherFaults }
fn f13() -> rumormill::explore::LeftOut { rumormill::explore::LeftOut::OtherSeeds }
const fn f14<const N: usize>(a0: &[rumormill::figure::Figure], a1: &[rumormill::figure::Figure]) -> [rumormill::figure::Figure; N] { rumormill::figure::concat::<N>(a0, a1) }
const _: u32 = rumormill::id::MAX_NODES;
fn f15(a0: &mut rumormill::node::LogLine) { let _: &mut rumormill::time::Time = &mut a0.at; }
fn f16(a0: &mut rumormill::node::LogLine) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f17(a0: &mut rumormill::node::LogLine) { let _: &mut String = &mut a0.text; }
fn f18<W: rumormill::workload::Workload>() -> &'static dyn rumormill::process::Judge { rumormill::process::erase_workload::<W>() }
fn f19(a0: &mut rumormill::report::Trouble) { let _: &mut String = &mut a0.kind; }
fn f20(a0: &mut rumormill::report::Trouble) { let _: &mut Option<rumormill::workload::Evidence> = &mut a0.evidence; }
fn f21<Own: rumormill::run::Protocol>(a0: &Own, a1: &rumormill::scenario::ExplicitOperation) -> Vec<rumormill::Value> { <Own as rumormill::run::Protocol>::keys_of(a0, a1) }
fn f22<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &str) { rumormill::run::assert_fixed::<N>(a0) }
fn f23<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &str, a1: std::ops::Range<u64>) { rumormill::run::assert_seeds_pass::<N>(a0, a1) }
fn f24(a0: &mut rumormill::scenario::LoadRanges) { let _: &mut Option<[u32; 2]> = &mut a0.concurrency; }
fn f25(a0: &mut rumormill::scenario::LoadRanges) { let _: &mut Option<[u32; 2]> = &mut a0.rate; }
fn f26(a0: &mut rumormill::scenario::LoadRanges) { let _: &mut Option<[u32; 2]> = &mut a0.key_count; }
fn f27(a0: &mut rumormill::scenario::LoadRanges) { let _: &mut Option<[u32; 2]> = &mut a0.max_txn_length; }
fn f28(a0: &mut rumormill::scenario::LoadRanges) { let _: &mut Option<[u32; 2]> = &mut a0.max_writes_per_key; }
fn f30(a0: &mut rumormill::scenario::Scenario) { let _: &mut Vec<String> = &mut a0.names; }
fn f31(a0: &mut rumormill::scenario::Scenario) { let _: &mut Option<rumormill::scenario::LoadRanges> = &mut a0.load_ranges; }
fn f32(a0: &mut rumormill::scenario::Scenario) { let _: &mut Option<rumormill::scenario::Date> = &mut a0.start_date; }
fn f33(a0: &mut rumormill::scenario::regions::Regions) { let _: &mut std::collections::BTreeMap<String, std::collections::BTreeMap<String, rumormill::time::Span>> = &mut a0.round_trips; }
fn f34<Own: rumormill::sim::Onlooker>(a0: &Own) -> bool { <Own as rumormill::sim::Onlooker>::wants_logs(a0) }
fn f35<Own: rumormill::sim::Onlooker>(a0: &Own) -> bool { <Own as rumormill::sim::Onlooker>::wants_sends(a0) }
fn f36<Own: rumormill::sim::Onlooker>(a0: &mut Own, a1: rumormill::time::Time, a2: rumormill::NodeId, a3: &dyn std::fmt::Display, a4: &str) { <Own as rumormill::sim::Onlooker>::see_send(a0, a1, a2, a3, a4) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::sim::Onlooker for Own<Any> {
        fn see(self: &mut Self, _: rumormill::time::Time, _: &rumormill::sim::Record<'_>) { loop {} }
        fn wants_logs(self: &Self) -> bool { loop {} }
        fn wants_sends(self: &Self) -> bool { loop {} }
        fn see_send(self: &mut Self, _: rumormill::time::Time, _: rumormill::NodeId, _: &dyn std::fmt::Display, _: &str) { loop {} }
    }
};
fn f37<'a>(a0: rumormill::NodeId, a1: &'a str) -> rumormill::sim::Record<'a> { rumormill::sim::Record::FilesLost(a0, a1) }
fn f38<'a>(a0: rumormill::NodeId, a1: &'a str) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Log(a0, a1) }
fn f39<'a>(a0: &mut rumormill::sim::Record<'a>) { if let rumormill::sim::Record::Stall { node, thread, call, lasts, .. } = a0 { let _: &mut rumormill::NodeId = node; let _: &mut u32 = thread; let _: &mut &'a str = call; let _: &mut rumormill::time::Span = lasts; } }
fn f40() -> rumormill::sim::fault::Activity { rumormill::sim::fault::Activity::Sync }
fn f41() -> rumormill::sim::fault::Activity { rumormill::sim::fault::Activity::Stall }
fn f42(a0: &mut rumormill::sim::fault::AimedFault) { let _: &mut rumormill::sim::fault::Outage = &mut a0.fault; }
fn f43(a0: &mut rumormill::sim::fault::AimedFault) { let _: &mut rumormill::id::NodeSet = &mut a0.nodes; }
fn f44(a0: &mut rumormill::sim::fault::AimedFault) { let _: &mut rumormill::sim::fault::Activity = &mut a0.during; }
fn f45(a0: &mut rumormill::sim::fault::AimedFault) { let _: &mut rumormill::time::Span = &mut a0.down; }
fn f46(a0: rumormill::sim::fault::StallFault) -> rumormill::sim::fault::FaultKind { rumormill::sim::fault::FaultKind::Stall(a0) }
fn f47(a0: rumormill::sim::fault::AimedFault) -> rumormill::sim::fault::FaultKind { rumormill::sim::fault::FaultKind::Aimed(a0) }
fn f48(a0: rumormill::id::NodeSet) -> rumormill::sim::fault::FaultKind { rumormill::sim::fault::FaultKind::PauseClients(a0) }
fn f49(a0: &mut rumormill::sim::fault::Nemesis) { let _: &mut rumormill::time::Span = &mut a0.delay; }
fn f50(a0: &mut rumormill::sim::fault::Nemesis) { let _: &mut Option<u32> = &mut a0.max_faults; }
fn f51() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::CrashAll }
fn f52() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::KillAll }
fn f53() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::CrashInSync }
fn f54() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::KillInSync }
fn f55() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::SlowSync }
fn f56() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Stall }
fn f57() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::CrashInStall }
fn f58() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::KillInStall }
fn f59() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::PauseClients }
fn f60() -> rumormill::sim::fault::Outage { rumormill::sim::fault::Outage::Crash }
fn f61() -> rumormill::sim::fault::Outage { rumormill::sim::fault::Outage::Kill }
fn f62(a0: &mut rumormill::sim::fault::StallFault) { let _: &mut rumormill::id::NodeSet = &mut a0.nodes; }
fn f63(a0: &mut rumormill::sim::fault::StallFault) { let _: &mut u32 = &mut a0.one_in; }
fn f64(a0: &mut rumormill::sim::fault::StallFault) { let _: &mut rumormill::time::Span = &mut a0.longest; }
const _: usize = rumormill::stdio::MAX_QUEUED_BYTES;
const _: usize = rumormill::stdio::MAX_QUEUED_LINES;
fn f65(a0: &mut rumormill::stdio::Output) { let _: &mut Vec<String> = &mut a0.notes; }
fn f66(a0: &std::ops::Range<u64>) -> String { rumormill::sweep::manifest::format_seeds(a0) }
fn f67(a0: &[std::path::PathBuf]) -> Result<(rumormill::sweep::manifest::Manifest, Vec<rumormill::sweep::merge::Part>), rumormill::sweep::merge::MergeError> { rumormill::sweep::merge::read_parts(a0) }
fn f68(a0: &mut rumormill::sweep::survey::Row) { let _: &mut Vec<u64> = &mut a0.failed_seeds; }
const _: usize = rumormill::sweep::vary::MAX_GRID_POINTS;
fn f69(a0: &rumormill::scenario::document::Raw) -> String { rumormill::sweep::vary::format_unquoted(a0) }
fn f70(a0: u64) -> String { rumormill::text::format_thousands(a0) }
const _: usize = rumormill::value::MAX_DEPTH;
const _: usize = rumormill::value::MAX_TEXT_BYTES;
fn f71(a0: impl std::io::BufRead, a1: &mut dyn rumormill::sim::Onlooker) -> Result<rumormill::watch::kept::Kept, rumormill::watch::kept::Unreadable> { rumormill::watch::kept::replay_trace(a0, a1) }
fn f72(a0: &mut rumormill::watch::recording::Operation) { let _: &mut usize = &mut a0.index; }
fn f73(a0: &mut rumormill::watch::recording::Operation) { let _: &mut Option<rumormill::NodeId> = &mut a0.responder; }
fn f74(a0: &mut rumormill::watch::recording::RecordedLine) { let _: &mut rumormill::time::Time = &mut a0.at; }
fn f75(a0: &mut rumormill::watch::recording::RecordedLine) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f76(a0: &mut rumormill::watch::recording::RecordedLine) { let _: &mut Box<str> = &mut a0.text; }
fn f77(a0: &mut rumormill::watch::recording::RecordedLine) { let _: &mut u32 = &mut a0.messages_before; }
fn f78(a0: &mut rumormill::watch::recording::Recording) { let _: &mut std::collections::BTreeMap<usize, String> = &mut a0.lost_files; }
fn f79(a0: &mut rumormill::watch::recording::Recording) { let _: &mut Vec<rumormill::watch::recording::RecordedLine> = &mut a0.logs; }
fn f80(a0: &mut rumormill::watch::recording::Recording) { let _: &mut u64 = &mut a0.logs_left_out; }
fn f81(a0: rumormill::sim::Cause) -> &'static str { rumormill::watch::trace::cause_name(a0) }
fn f82(a0: &mut rumormill::workload::Evidence) { let _: &mut rumormill::time::Time = &mut a0.certain_at; }
fn f83(a0: &mut rumormill::workload::Evidence) { let _: &mut Vec<rumormill::NodeId> = &mut a0.nodes; }
fn f84(a0: &mut rumormill::workload::Evidence) { let _: &mut Vec<rumormill::Value> = &mut a0.keys; }
fn f85(a0: &mut rumormill::workload::Evidence) { let _: &mut Vec<rumormill::workload::evidence::CitedOperation> = &mut a0.operations; }
fn f86(a0: &mut rumormill::workload::Evidence) { let _: &mut Option<usize> = &mut a0.offending; }
fn f87(a0: &mut rumormill::workload::Evidence) { let _: &mut Option<rumormill::workload::evidence::Proof> = &mut a0.proof; }
fn f88<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::node::Interface>::Request) -> Vec<rumormill::Value> { <Own as rumormill::workload::Workload>::keys(a0) }
fn f89<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::node::Interface>::Request) -> Option<String> { <Own as rumormill::workload::Workload>::describe_request(a0) }
fn f90<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::node::Interface>::Response) -> Option<String> { <Own as rumormill::workload::Workload>::describe_response(a0) }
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
fn f91<U>(a0: U) -> rumormill::workload::convergence::Request<U> { rumormill::workload::convergence::Request::Update { update: a0 } }
fn f92<U>() -> rumormill::workload::convergence::Request<U> { rumormill::workload::convergence::Request::Read }
fn f93<S>() -> rumormill::workload::convergence::Response<S> { rumormill::workload::convergence::Response::UpdateOk }
fn f94<S>(a0: S) -> rumormill::workload::convergence::Response<S> { rumormill::workload::convergence::Response::ReadOk { state: a0 } }
fn f95<Own: rumormill::workload::convergence::Update>(a0: Own) -> impl Sized + rumormill::node::Data { a0 }
fn f96<Own: rumormill::workload::convergence::Update>(a0: &mut rumormill::rng::Stream) -> Own { <Own as rumormill::workload::convergence::Update>::draw(a0) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> Clone for Own<Any> {
        fn clone(&self) -> Self { loop {} }
    }
    impl<Any: 'static> std::fmt::Debug for Own<Any> {
        fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { loop {} }
    }
    impl<Any: 'static> std::hash::Hash for Own<Any> {
        fn hash<H: std::hash::Hasher>(&self, _: &mut H) { loop {} }
    }
    impl<Any: 'static> serde::ser::Serialize for Own<Any> {
        fn serialize<S: serde::Serializer>(&self, _: S) -> Result<S::Ok, S::Error> { loop {} }
    }
    impl<'de, Any: 'static> serde::de::Deserialize<'de> for Own<Any> {
        fn deserialize<D: serde::Deserializer<'de>>(_: D) -> Result<Self, D::Error> { loop {} }
    }
    impl<Any: 'static> rumormill::workload::convergence::Update for Own<Any> {
    }
};
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> Clone for Own<Any> {
        fn clone(&self) -> Self { loop {} }
    }
    impl<Any: 'static> std::fmt::Debug for Own<Any> {
        fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { loop {} }
    }
    impl<Any: 'static> std::hash::Hash for Own<Any> {
        fn hash<H: std::hash::Hasher>(&self, _: &mut H) { loop {} }
    }
    impl<Any: 'static> serde::ser::Serialize for Own<Any> {
        fn serialize<S: serde::Serializer>(&self, _: S) -> Result<S::Ok, S::Error> { loop {} }
    }
    impl<'de, Any: 'static> serde::de::Deserialize<'de> for Own<Any> {
        fn deserialize<D: serde::Deserializer<'de>>(_: D) -> Result<Self, D::Error> { loop {} }
    }
    impl<Any: 'static> rumormill::workload::convergence::Update for Own<Any> {
        fn draw(_: &mut rumormill::rng::Stream) -> Self { loop {} }
    }
};
fn f97(a0: &mut rumormill::workload::evidence::CitedOperation) { let _: &mut usize = &mut a0.index; }
fn f98(a0: &mut rumormill::workload::evidence::CitedOperation) { let _: &mut rumormill::id::ClientId = &mut a0.client; }
fn f99(a0: &mut rumormill::workload::evidence::CitedOperation) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f100(a0: &mut rumormill::workload::evidence::CitedOperation) { let _: &mut bool = &mut a0.is_final; }
fn f101(a0: &mut rumormill::workload::evidence::CitedOperation) { let _: &mut rumormill::time::Time = &mut a0.invoked; }
fn f102(a0: &mut rumormill::workload::evidence::CitedOperation) { let _: &mut Option<rumormill::time::Time> = &mut a0.completed; }
fn f103(a0: &mut rumormill::workload::evidence::CitedOperation) { let _: &mut rumormill::workload::evidence::OutcomeKind = &mut a0.outcome; }
fn f104(a0: &mut rumormill::workload::evidence::CitedOperation) { let _: &mut Option<rumormill::Value> = &mut a0.request; }
fn f105(a0: &mut rumormill::workload::evidence::CitedOperation) { let _: &mut Option<rumormill::Value> = &mut a0.response; }
fn f106(a0: &mut rumormill::workload::evidence::CitedOperation) { let _: &mut String = &mut a0.request_text; }
fn f107(a0: &mut rumormill::workload::evidence::CitedOperation) { let _: &mut String = &mut a0.outcome_text; }
fn f108(a0: &mut rumormill::workload::evidence::CycleProof) { let _: &mut Vec<rumormill::workload::evidence::CitedOperation> = &mut a0.operations; }
fn f109(a0: &mut rumormill::workload::evidence::CycleProof) { let _: &mut Vec<rumormill::workload::evidence::DependencyEdge> = &mut a0.edges; }
fn f110(a0: &mut rumormill::workload::evidence::CycleProof) { let _: &mut Vec<String> = &mut a0.premises; }
fn f111(a0: &mut rumormill::workload::evidence::DependencyEdge) { let _: &mut usize = &mut a0.from; }
fn f112(a0: &mut rumormill::workload::evidence::DependencyEdge) { let _: &mut usize = &mut a0.to; }
fn f113(a0: &mut rumormill::workload::evidence::DependencyEdge) { let _: &mut rumormill::workload::evidence::DependencyKind = &mut a0.kind; }
fn f114(a0: &mut rumormill::workload::evidence::DependencyEdge) { let _: &mut Option<rumormill::Value> = &mut a0.key; }
fn f115(a0: &mut rumormill::workload::evidence::DependencyEdge) { let _: &mut String = &mut a0.reason; }
fn f116() -> rumormill::workload::evidence::DependencyKind { rumormill::workload::evidence::DependencyKind::WriteWrite }
fn f117() -> rumormill::workload::evidence::DependencyKind { rumormill::workload::evidence::DependencyKind::WriteRead }
fn f118() -> rumormill::workload::evidence::DependencyKind { rumormill::workload::evidence::DependencyKind::ReadWrite }
fn f119() -> rumormill::workload::evidence::DependencyKind { rumormill::workload::evidence::DependencyKind::Process }
fn f120() -> rumormill::workload::evidence::DependencyKind { rumormill::workload::evidence::DependencyKind::Realtime }
fn f121(a0: &mut rumormill::workload::evidence::LinearizabilityProof) { let _: &mut rumormill::Value = &mut a0.key; }
fn f122(a0: &mut rumormill::workload::evidence::LinearizabilityProof) { let _: &mut Vec<rumormill::workload::evidence::CitedOperation> = &mut a0.operations; }
fn f123(a0: &mut rumormill::workload::evidence::LinearizabilityProof) { let _: &mut Vec<rumormill::workload::evidence::OrderStep> = &mut a0.order; }
fn f124(a0: &mut rumormill::workload::evidence::LinearizabilityProof) { let _: &mut usize = &mut a0.misfit; }
fn f125(a0: &mut rumormill::workload::evidence::OrderStep) { let _: &mut usize = &mut a0.operation; }
fn f126(a0: &mut rumormill::workload::evidence::OrderStep) { let _: &mut usize = &mut a0.skipped; }
fn f127(a0: &mut rumormill::workload::evidence::OrderStep) { let _: &mut String = &mut a0.before; }
fn f128(a0: &mut rumormill::workload::evidence::OrderStep) { let _: &mut String = &mut a0.after; }
fn f129() -> rumormill::workload::evidence::OutcomeKind { rumormill::workload::evidence::OutcomeKind::Ok }
fn f130() -> rumormill::workload::evidence::OutcomeKind { rumormill::workload::evidence::OutcomeKind::Fail }
fn f131() -> rumormill::workload::evidence::OutcomeKind { rumormill::workload::evidence::OutcomeKind::Info }
fn f132() -> rumormill::workload::evidence::OutcomeKind { rumormill::workload::evidence::OutcomeKind::Open }
fn f133(a0: rumormill::workload::evidence::LinearizabilityProof) -> rumormill::workload::evidence::Proof { rumormill::workload::evidence::Proof::Linearizability(a0) }
fn f134(a0: rumormill::workload::evidence::CycleProof) -> rumormill::workload::evidence::Proof { rumormill::workload::evidence::Proof::Cycle(a0) }
fn f135(a0: &str) -> &str { rumormill::workload::problem_title(a0) }
fn f136<Own: rumormill::workload::txn::step::Store>() -> bool { <Own as rumormill::workload::txn::step::Store>::READS_SHOW_ORDER }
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
        fn advice(_: &rumormill::Value) -> &'static str { loop {} }
        fn evidence<'a>(_: &rumormill::workload::txn::history::History<'a, Self>, _: rumormill::workload::txn::evidence::Rigour) -> rumormill::workload::txn::evidence::Evidence<'a> { loop {} }
        fn evidence_by_order<'a>(_: &rumormill::workload::txn::history::History<'a, Self>, _: rumormill::workload::txn::evidence::VersionOrder) -> rumormill::workload::txn::evidence::Evidence<'a> { loop {} }
    }
};
fn f137<'own>(a0: &'own rumormill::report::Told) -> Option<&'own rumormill::workload::Evidence> { <rumormill::report::Told>::evidence(a0) }
fn f138(a0: &rumormill::scenario::Scenario, a1: &rumormill::scenario::document::Document, a2: &str) -> Result<(), rumormill::scenario::document::Misfit> { <rumormill::scenario::Scenario>::reject_stalls(a0, a1, a2) }
fn f139<'own>(a0: &'own rumormill::workload::Problem) -> &'own str { <rumormill::workload::Problem>::title(a0) }
fn f140<'own>(a0: &'own rumormill::workload::evidence::Proof) -> &'own [rumormill::workload::evidence::CitedOperation] { <rumormill::workload::evidence::Proof>::operations(a0) }
fn f141<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &rumormill::cluster::Cluster<N>) -> Vec<rumormill::node::LogLine> { <rumormill::cluster::Cluster<N>>::notes(a0) }
fn f142(a0: rumormill::time::Time, a1: Vec<rumormill::NodeId>) -> rumormill::workload::Evidence { <rumormill::workload::Evidence>::at(a0, a1) }
fn f143<'own>(a0: &'own rumormill::workload::Evidence) -> Option<&'own rumormill::workload::evidence::CitedOperation> { <rumormill::workload::Evidence>::offending_operation(a0) }
fn f144(a0: rumormill::workload::Stamp) -> rumormill::workload::Citation { <rumormill::workload::Citation>::of(a0) }
fn f145(a0: rumormill::time::Time, a1: rumormill::NodeId) -> rumormill::workload::Citation { <rumormill::workload::Citation>::at(a0, a1) }
fn f146(a0: rumormill::workload::Citation, a1: rumormill::workload::Stamp) -> rumormill::workload::Citation { <rumormill::workload::Citation>::with(a0, a1) }
fn f147(a0: rumormill::workload::Citation, a1: impl IntoIterator<Item = rumormill::workload::Stamp>) -> rumormill::workload::Citation { <rumormill::workload::Citation>::with_all(a0, a1) }
fn f148(a0: rumormill::workload::Citation, a1: impl Into<String>) -> rumormill::workload::Citation { <rumormill::workload::Citation>::noting(a0, a1) }
fn f149(a0: rumormill::workload::Citation, a1: impl IntoIterator<Item = rumormill::NodeId>) -> rumormill::workload::Citation { <rumormill::workload::Citation>::with_nodes(a0, a1) }
fn f150(a0: rumormill::workload::Citation, a1: rumormill::time::Time) -> rumormill::workload::Citation { <rumormill::workload::Citation>::not_before(a0, a1) }
const fn f151(a0: &rumormill::explore::LeftOut) -> &'static str { <rumormill::explore::LeftOut>::name(a0) }
fn f152(a0: &rumormill::explore::Found, a1: &rumormill::explore::Bounds) -> Vec<rumormill::explore::LeftOut> { <rumormill::explore::Found>::left_out(a0, a1) }
fn f153<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &str) -> rumormill::strategy::Storm { <rumormill::strategy::Storm>::from_scenario::<N>(a0) }
fn f154<'a, N: rumormill::node::Node>(a0: &rumormill::node::Context<'a, N>, a1: impl std::fmt::Display) { <rumormill::node::Context<'a, N>>::note(a0, a1) }
fn f155<Q: rumormill::node::Data, A: rumormill::node::Data>(a0: &rumormill::sim::client::Clients<Q, A>) -> Vec<usize> { <rumormill::sim::client::Clients<Q, A>>::operation_indices(a0) }
fn f156<'a>(a0: &rumormill::workload::Facts<'a>, a1: rumormill::workload::Problem, a2: impl FnOnce() -> rumormill::workload::Citation) -> rumormill::workload::Problem { <rumormill::workload::Facts<'a>>::cite(a0, a1, a2) }
fn f157(a0: &rumormill::watch::recording::Recording, a1: &rumormill::id::Members, a2: Option<rumormill::time::Span>) -> rumormill::watch::recording::spread::Spread { <rumormill::watch::recording::spread::Spread>::with_grace_period(a0, a1, a2) }
const fn f158(a0: rumormill::time::Offset) -> i64 { <rumormill::time::Offset>::as_nanos(a0) }
fn f159<'own>(a0: &'own rumormill::scenario::Scenario) -> std::borrow::Cow<'own, rumormill::scenario::Choice> { <rumormill::scenario::Scenario>::drawn_workload(a0) }
const _: rumormill::scenario::Date = <rumormill::scenario::Date>::DEFAULT;
fn f160(a0: u64) -> rumormill::scenario::Date { <rumormill::scenario::Date>::midnight_after(a0) }
fn f161(a0: rumormill::scenario::Date) -> u64 { <rumormill::scenario::Date>::as_unix_seconds(a0) }
fn f162<N: rumormill::node::Node>(a0: &rumormill::solo::Solo<N>) -> Vec<rumormill::node::LogLine> { <rumormill::solo::Solo<N>>::notes(a0) }
fn f163<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'_, N, W>) -> Vec<usize> { <rumormill::sim::Sim<'_, N, W>>::operation_indices(a0) }
fn f164<'own>(a0: &'own rumormill::run::Summary) -> Option<&'own rumormill::workload::Evidence> { <rumormill::run::Summary>::evidence(a0) }
fn f165<'own>(a0: &'own rumormill::run::Summary, a1: &rumormill::workload::Problem) -> Option<&'own rumormill::workload::Evidence> { <rumormill::run::Summary>::evidence_of(a0, a1) }
fn f166(a0: &mut rumormill::run::Summary, a1: rumormill::workload::Problem, a2: rumormill::workload::Evidence) { <rumormill::run::Summary>::set_evidence(a0, a1, a2) }
fn f167(a0: &mut rumormill::run::Summary, a1: impl FnOnce() -> Vec<usize>) { <rumormill::run::Summary>::number_operations(a0, a1) }
fn f168<'own>(a0: &'own rumormill::run::Summary) -> &'own [String] { <rumormill::run::Summary>::value_stories(a0) }
fn f169(a0: ()) -> impl rumormill::node::Holds { a0 }
fn f170(a0: rumormill::explore::LeftOut) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display { a0 }
fn f171(a0: rumormill::node::LogLine) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f172(a0: rumormill::scenario::Date) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::str::FromStr<Err = String> { a0 }
fn f173<'de>(a0: rumormill::scenario::Date) -> impl serde::de::Deserialize<'de> { a0 }
fn f174(a0: rumormill::scenario::LoadRanges) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f175<'de>(a0: rumormill::scenario::LoadRanges) -> impl serde::de::Deserialize<'de> where rumormill::scenario::LoadRanges: Default { a0 }
fn f176(a0: rumormill::sim::fault::Activity) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f177<'de>(a0: rumormill::sim::fault::Activity) -> impl serde::de::Deserialize<'de> { a0 }
fn f178(a0: rumormill::sim::fault::AimedFault) -> impl Clone + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f179<'de>(a0: rumormill::sim::fault::AimedFault) -> impl serde::de::Deserialize<'de> { a0 }
fn f180(a0: rumormill::sim::fault::Outage) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f181<'de>(a0: rumormill::sim::fault::Outage) -> impl serde::de::Deserialize<'de> { a0 }
fn f182(a0: rumormill::sim::fault::StallFault) -> impl Clone + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f183<'de>(a0: rumormill::sim::fault::StallFault) -> impl serde::de::Deserialize<'de> { a0 }
fn f184(a0: rumormill::watch::recording::RecordedLine) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f185(a0: rumormill::workload::Citation) -> impl Clone + Default + Send + Sync + std::fmt::Debug { a0 }
fn f186(a0: rumormill::workload::Evidence) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f187<'de>(a0: rumormill::workload::Evidence) -> impl serde::de::Deserialize<'de> { a0 }
fn f188(a0: rumormill::workload::Problem) -> impl std::hash::Hash { a0 }
fn f189<U, S>(a0: rumormill::workload::convergence::Convergence<U, S>) -> impl std::fmt::Debug { a0 }
fn f190<U: rumormill::workload::convergence::Update, S: rumormill::node::Data + Eq>(a0: rumormill::workload::convergence::Convergence<U, S>) -> impl rumormill::node::Interface<Request = rumormill::workload::convergence::Request<U>, Response = rumormill::workload::convergence::Response<S>, Event = ()> + rumormill::workload::Workload<Config = rumormill::workload::load::Load, Witness = (), Figures = ()> { a0 }
fn f191<'de, U>(a0: rumormill::workload::convergence::Request<U>) -> impl serde::de::Deserialize<'de> where U: serde::de::Deserialize<'de> { a0 }
fn f192<U>(a0: rumormill::workload::convergence::Request<U>) -> impl serde::ser::Serialize where U: serde::ser::Serialize { a0 }
fn f193<U: Clone>(a0: rumormill::workload::convergence::Request<U>) -> impl Clone { a0 }
fn f194<U: Eq>(a0: rumormill::workload::convergence::Request<U>) -> impl Eq { a0 }
fn f195<U: PartialEq>(a0: rumormill::workload::convergence::Request<U>) -> impl PartialEq { a0 }
fn f196<U: std::fmt::Debug>(a0: rumormill::workload::convergence::Request<U>) -> impl std::fmt::Debug { a0 }
fn f197<U: std::hash::Hash>(a0: rumormill::workload::convergence::Request<U>) -> impl std::hash::Hash { a0 }
fn f198<'de, S>(a0: rumormill::workload::convergence::Response<S>) -> impl serde::de::Deserialize<'de> where S: serde::de::Deserialize<'de> { a0 }
fn f199<S>(a0: rumormill::workload::convergence::Response<S>) -> impl serde::ser::Serialize where S: serde::ser::Serialize { a0 }
fn f200<S: Clone>(a0: rumormill::workload::convergence::Response<S>) -> impl Clone { a0 }
fn f201<S: Eq>(a0: rumormill::workload::convergence::Response<S>) -> impl Eq { a0 }
fn f202<S: PartialEq>(a0: rumormill::workload::convergence::Response<S>) -> impl PartialEq { a0 }
fn f203<S: std::fmt::Debug>(a0: rumormill::workload::convergence::Response<S>) -> impl std::fmt::Debug { a0 }
fn f204<S: std::hash::Hash>(a0: rumormill::workload::convergence::Response<S>) -> impl std::hash::Hash { a0 }
fn f205(a0: rumormill::workload::evidence::CitedOperation) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f206<'de>(a0: rumormill::workload::evidence::CitedOperation) -> impl serde::de::Deserialize<'de> { a0 }
fn f207(a0: rumormill::workload::evidence::CycleProof) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f208<'de>(a0: rumormill::workload::evidence::CycleProof) -> impl serde::de::Deserialize<'de> { a0 }
fn f209(a0: rumormill::workload::evidence::DependencyEdge) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f210<'de>(a0: rumormill::workload::evidence::DependencyEdge) -> impl serde::de::Deserialize<'de> { a0 }
fn f211(a0: rumormill::workload::evidence::DependencyKind) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f212<'de>(a0: rumormill::workload::evidence::DependencyKind) -> impl serde::de::Deserialize<'de> { a0 }
fn f213(a0: rumormill::workload::evidence::LinearizabilityProof) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f214<'de>(a0: rumormill::workload::evidence::LinearizabilityProof) -> impl serde::de::Deserialize<'de> { a0 }
fn f215(a0: rumormill::workload::evidence::OrderStep) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f216<'de>(a0: rumormill::workload::evidence::OrderStep) -> impl serde::de::Deserialize<'de> { a0 }
fn f217(a0: rumormill::workload::evidence::OutcomeKind) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f218<'de>(a0: rumormill::workload::evidence::OutcomeKind) -> impl serde::de::Deserialize<'de> { a0 }
fn f219(a0: rumormill::workload::evidence::Proof) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f220<'de>(a0: rumormill::workload::evidence::Proof) -> impl serde::de::Deserialize<'de> { a0 }
fn f221(a0: &mut rumormill::workload::evidence::Evidence) { let _: &mut rumormill::workload::Evidence = a0; }
fn f222(a0: &mut rumormill::run::explore::LeftOut) { let _: &mut rumormill::explore::LeftOut = a0; }
