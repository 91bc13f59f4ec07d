//! Uses every public item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0(a0: &mut rumormill::NodeId) { let _: &mut u32 = &mut a0.0; }
fn f1(a0: u32) -> rumormill::NodeId { rumormill::NodeId(a0) }
fn f2(a0: rumormill::protocol::Protocols) -> std::process::ExitCode { rumormill::cli::main(a0) }
fn f3(a0: &mut rumormill::epidemic::Answer) { let _: &mut f64 = &mut a0.per_node_miss; }
fn f4(a0: &mut rumormill::epidemic::Answer) { let _: &mut f64 = &mut a0.p_not_all; }
fn f5(a0: &mut rumormill::epidemic::Answer) { let _: &mut f64 = &mut a0.mean_informed; }
fn f6(a0: &mut rumormill::epidemic::Answer) { let _: &mut f64 = &mut a0.var_informed; }
fn f7(a0: &mut rumormill::epidemic::Answer) { let _: &mut f64 = &mut a0.expected_messages; }
fn f8(a0: &mut rumormill::epidemic::Answer) { let _: &mut f64 = &mut a0.expected_answers; }
fn f9(a0: &mut rumormill::epidemic::Answer) { let _: &mut Vec<rumormill::epidemic::Round> = &mut a0.rounds; }
fn f10(a0: &mut rumormill::epidemic::Answer) { let _: &mut Option<rumormill::epidemic::RoundsToAll> = &mut a0.rounds_to_all; }
fn f11(a0: &mut rumormill::epidemic::Answer) { let _: &mut Option<rumormill::epidemic::RoundsToAll> = &mut a0.rounds_to_all_if_reached; }
fn f12(a0: &mut rumormill::epidemic::Answer) { let _: &mut Option<Vec<f64>> = &mut a0.informed; }
fn f13(a0: &mut rumormill::epidemic::Answer) { let _: &mut rumormill::epidemic::Method = &mut a0.method; }
fn f14(a0: &mut rumormill::epidemic::Method) { if let rumormill::epidemic::Method::Exact { error_bound, .. } = a0 { let _: &mut f64 = error_bound; } }
fn f15(a0: &mut rumormill::epidemic::Method) { if let rumormill::epidemic::Method::Approximate { error_bound, .. } = a0 { let _: &mut f64 = error_bound; } }
fn f16() -> rumormill::epidemic::Mode { rumormill::epidemic::Mode::Push }
fn f17(a0: rumormill::epidemic::Sender) -> rumormill::epidemic::Mode { rumormill::epidemic::Mode::PushOnce(a0) }
fn f18(a0: &mut rumormill::epidemic::Mode) { if let rumormill::epidemic::Mode::Limited { copies, .. } = a0 { let _: &mut u32 = copies; } }
fn f19() -> rumormill::epidemic::Mode { rumormill::epidemic::Mode::Pull }
fn f20() -> rumormill::epidemic::Mode { rumormill::epidemic::Mode::PushPull }
fn f21() -> rumormill::epidemic::NoAnswer { rumormill::epidemic::NoAnswer::Endless }
fn f22() -> rumormill::epidemic::NoAnswer { rumormill::epidemic::NoAnswer::TooLarge }
fn f23() -> rumormill::epidemic::NoAnswer { rumormill::epidemic::NoAnswer::NoRounds }
fn f24() -> rumormill::epidemic::NoAnswer { rumormill::epidemic::NoAnswer::AllLost }
fn f25() -> rumormill::epidemic::NoAnswer { rumormill::epidemic::NoAnswer::AllNotEnough }
fn f26(a0: &mut rumormill::epidemic::Round) { let _: &mut f64 = &mut a0.share_informed; }
fn f27(a0: &mut rumormill::epidemic::Round) { let _: &mut f64 = &mut a0.per_node_miss; }
fn f28(a0: &mut rumormill::epidemic::Round) { let _: &mut f64 = &mut a0.p_not_all; }
fn f29(a0: &mut rumormill::epidemic::RoundsToAll) { let _: &mut f64 = &mut a0.mean; }
fn f30(a0: &mut rumormill::epidemic::RoundsToAll) { let _: &mut f64 = &mut a0.variance; }
fn f31(a0: &mut rumormill::epidemic::RoundsToAll) { let _: &mut u32 = &mut a0.p50; }
fn f32(a0: &mut rumormill::epidemic::RoundsToAll) { let _: &mut u32 = &mut a0.p90; }
fn f33(a0: &mut rumormill::epidemic::RoundsToAll) { let _: &mut u32 = &mut a0.p99; }
fn f34() -> rumormill::epidemic::Sender { rumormill::epidemic::Sender::Drawn }
fn f35() -> rumormill::epidemic::Sender { rumormill::epidemic::Sender::LeftOut }
fn f36(a0: &mut rumormill::epidemic::Setting) { let _: &mut u64 = &mut a0.nodes; }
fn f37(a0: &mut rumormill::epidemic::Setting) { let _: &mut u64 = &mut a0.fanout; }
fn f38(a0: &mut rumormill::epidemic::Setting) { let _: &mut Option<u32> = &mut a0.rounds; }
fn f39(a0: &mut rumormill::epidemic::Setting) { let _: &mut rumormill::ratio::Chance = &mut a0.loss; }
fn f40(a0: &mut rumormill::epidemic::Setting) { let _: &mut rumormill::epidemic::Mode = &mut a0.mode; }
fn f41(a0: &rumormill::epidemic::Setting) -> Result<rumormill::epidemic::Answer, rumormill::epidemic::NoAnswer> { rumormill::epidemic::answer(a0) }
fn f42(a0: &rumormill::epidemic::Setting, a1: rumormill::epidemic::exact::Work) -> Result<rumormill::epidemic::Answer, rumormill::epidemic::NoAnswer> { rumormill::epidemic::answer_within(a0, a1) }
fn f43(a0: &rumormill::epidemic::Setting) -> Result<rumormill::epidemic::Answer, rumormill::epidemic::NoAnswer> { rumormill::epidemic::approximate::answer(a0) }
fn f44(a0: &rumormill::epidemic::Setting, a1: rumormill::epidemic::exact::Work) -> Result<rumormill::epidemic::Answer, rumormill::epidemic::NoAnswer> { rumormill::epidemic::approximate::answer_within(a0, a1) }
fn f45(a0: &rumormill::epidemic::Setting) -> Option<f64> { rumormill::epidemic::approximate::mean_field(a0) }
fn f46(a0: &mut rumormill::epidemic::estimate::Estimate) { let _: &mut f64 = &mut a0.mean; }
fn f47(a0: &mut rumormill::epidemic::estimate::Estimate) { let _: &mut Option<f64> = &mut a0.standard_error; }
fn f48(a0: &rumormill::epidemic::Setting) -> Result<rumormill::epidemic::Answer, rumormill::epidemic::NoAnswer> { rumormill::epidemic::exact::answer(a0) }
fn f49(a0: &rumormill::epidemic::Setting, a1: rumormill::epidemic::exact::Work) -> Result<rumormill::epidemic::Answer, rumormill::epidemic::NoAnswer> { rumormill::epidemic::exact::answer_within(a0, a1) }
fn f50(a0: &mut rumormill::epidemic::formula::MinFanout) { let _: &mut u64 = &mut a0.fanout; }
fn f51(a0: &mut rumormill::epidemic::formula::MinFanout) { let _: &mut f64 = &mut a0.miss; }
fn f52(a0: &mut rumormill::epidemic::formula::MinFanout) { let _: &mut Option<f64> = &mut a0.miss_below; }
fn f53(a0: u64, a1: u32, a2: rumormill::ratio::Chance) -> Result<rumormill::epidemic::formula::MinFanout, rumormill::epidemic::NoAnswer> { rumormill::epidemic::formula::min_fanout(a0, a1, a2) }
fn f54(a0: u64, a1: u64, a2: u32) -> f64 { rumormill::epidemic::formula::miss(a0, a1, a2) }
fn f55() -> rumormill::epidemic::min_fanout::Criterion { rumormill::epidemic::min_fanout::Criterion::PerNode }
fn f56() -> rumormill::epidemic::min_fanout::Criterion { rumormill::epidemic::min_fanout::Criterion::Atomic }
fn f57(a0: &mut rumormill::epidemic::min_fanout::MinFanout) { let _: &mut u64 = &mut a0.fanout; }
fn f58(a0: &mut rumormill::epidemic::min_fanout::MinFanout) { let _: &mut rumormill::epidemic::Answer = &mut a0.at; }
fn f59(a0: &mut rumormill::epidemic::min_fanout::MinFanout) { let _: &mut Option<rumormill::epidemic::Answer> = &mut a0.below; }
fn f60(a0: &rumormill::epidemic::Setting, a1: rumormill::ratio::Chance, a2: rumormill::epidemic::min_fanout::Criterion) -> Result<rumormill::epidemic::min_fanout::MinFanout, rumormill::epidemic::NoAnswer> { rumormill::epidemic::min_fanout::min_fanout(a0, a1, a2) }
fn f61(a0: &rumormill::epidemic::Setting, a1: rumormill::ratio::Chance, a2: rumormill::epidemic::min_fanout::Criterion, a3: rumormill::epidemic::exact::Work) -> Result<rumormill::epidemic::min_fanout::MinFanout, rumormill::epidemic::NoAnswer> { rumormill::epidemic::min_fanout::min_fanout_within(a0, a1, a2, a3) }
fn f62() -> rumormill::epidemic::monte_carlo::Refusal { rumormill::epidemic::monte_carlo::Refusal::NoTrials }
fn f63(a0: &mut rumormill::epidemic::monte_carlo::Refusal) { if let rumormill::epidemic::monte_carlo::Refusal::Nodes { nodes, .. } = a0 { let _: &mut u64 = nodes; } }
fn f64() -> rumormill::epidemic::monte_carlo::Refusal { rumormill::epidemic::monte_carlo::Refusal::Endless }
fn f65() -> rumormill::epidemic::monte_carlo::Refusal { rumormill::epidemic::monte_carlo::Refusal::TooMuch }
fn f66(a0: &mut rumormill::epidemic::monte_carlo::Refusal) { if let rumormill::epidemic::monte_carlo::Refusal::Memory { nodes, .. } = a0 { let _: &mut u64 = nodes; } }
fn f67() -> rumormill::epidemic::monte_carlo::Refusal { rumormill::epidemic::monte_carlo::Refusal::Stopped }
fn f68(a0: &mut rumormill::epidemic::monte_carlo::RoundsToAll) { let _: &mut rumormill::epidemic::estimate::Estimate = &mut a0.mean; }
fn f69(a0: &mut rumormill::epidemic::monte_carlo::RoundsToAll) { let _: &mut u32 = &mut a0.p50; }
fn f70(a0: &mut rumormill::epidemic::monte_carlo::RoundsToAll) { let _: &mut u32 = &mut a0.p90; }
fn f71(a0: &mut rumormill::epidemic::monte_carlo::RoundsToAll) { let _: &mut u32 = &mut a0.p99; }
fn f72(a0: &mut rumormill::epidemic::monte_carlo::RoundsToAll) { let _: &mut u32 = &mut a0.max; }
fn f73(a0: &mut rumormill::epidemic::monte_carlo::Trials) { let _: &mut u64 = &mut a0.trials; }
fn f74(a0: &mut rumormill::epidemic::monte_carlo::Trials) { let _: &mut rumormill::epidemic::estimate::Estimate = &mut a0.delivery_rate; }
fn f75(a0: &mut rumormill::epidemic::monte_carlo::Trials) { let _: &mut rumormill::epidemic::estimate::Estimate = &mut a0.atomic_rate; }
fn f76(a0: &mut rumormill::epidemic::monte_carlo::Trials) { let _: &mut u64 = &mut a0.trials_reached_all; }
fn f77(a0: &mut rumormill::epidemic::monte_carlo::Trials) { let _: &mut rumormill::epidemic::estimate::Estimate = &mut a0.informed; }
fn f78(a0: &mut rumormill::epidemic::monte_carlo::Trials) { let _: &mut rumormill::epidemic::estimate::Estimate = &mut a0.messages; }
fn f79(a0: &mut rumormill::epidemic::monte_carlo::Trials) { let _: &mut Option<rumormill::epidemic::monte_carlo::RoundsToAll> = &mut a0.rounds_to_all; }
fn f80(a0: &mut rumormill::epidemic::monte_carlo::Trials) { let _: &mut std::collections::BTreeMap<u32, f64> = &mut a0.shares; }
fn f81(a0: &mut rumormill::epidemic::monte_carlo::Trials) { let _: &mut std::collections::BTreeMap<u64, u64> = &mut a0.histogram; }
fn f82(a0: &rumormill::epidemic::Setting, a1: u64, a2: u64) -> Result<rumormill::epidemic::monte_carlo::Trials, rumormill::epidemic::monte_carlo::Refusal> { rumormill::epidemic::monte_carlo::trials(a0, a1, a2) }
fn f83(a0: &rumormill::epidemic::Setting, a1: u64, a2: u64, a3: usize, a4: &std::sync::atomic::AtomicBool, a5: impl FnMut(u64)) -> Result<rumormill::epidemic::monte_carlo::Trials, rumormill::epidemic::monte_carlo::Refusal> { rumormill::epidemic::monte_carlo::watched(a0, a1, a2, a3, a4, a5) }
fn f84() -> rumormill::epidemic::rumor::Direction { rumormill::epidemic::rumor::Direction::Push }
fn f85() -> rumormill::epidemic::rumor::Direction { rumormill::epidemic::rumor::Direction::Pull }
fn f86() -> rumormill::epidemic::rumor::Interest { rumormill::epidemic::rumor::Interest::Blind }
fn f87() -> rumormill::epidemic::rumor::Interest { rumormill::epidemic::rumor::Interest::Feedback }
fn f88(a0: &mut rumormill::epidemic::rumor::Mongered) { let _: &mut rumormill::epidemic::estimate::Estimate = &mut a0.residue; }
fn f89(a0: &mut rumormill::epidemic::rumor::Mongered) { let _: &mut rumormill::epidemic::estimate::Estimate = &mut a0.traffic; }
fn f90(a0: &mut rumormill::epidemic::rumor::Mongered) { let _: &mut rumormill::epidemic::estimate::Estimate = &mut a0.last; }
fn f91(a0: &mut rumormill::epidemic::rumor::Mongering) { let _: &mut u32 = &mut a0.sites; }
fn f92(a0: &mut rumormill::epidemic::rumor::Mongering) { let _: &mut rumormill::epidemic::rumor::Direction = &mut a0.direction; }
fn f93(a0: &mut rumormill::epidemic::rumor::Mongering) { let _: &mut rumormill::epidemic::rumor::Interest = &mut a0.interest; }
fn f94(a0: &mut rumormill::epidemic::rumor::Mongering) { let _: &mut rumormill::epidemic::rumor::Removal = &mut a0.removal; }
fn f95(a0: &mut rumormill::epidemic::rumor::Mongering) { let _: &mut std::num::NonZeroU16 = &mut a0.k; }
fn f96() -> rumormill::epidemic::rumor::Removal { rumormill::epidemic::rumor::Removal::Coin }
fn f97() -> rumormill::epidemic::rumor::Removal { rumormill::epidemic::rumor::Removal::Counter }
fn f98(a0: &mut rumormill::explore::Bounds) { let _: &mut u32 = &mut a0.most; }
fn f99(a0: &mut rumormill::explore::Bounds) { let _: &mut Vec<rumormill::explore::Kind> = &mut a0.kinds; }
fn f100(a0: &mut rumormill::explore::Bounds) { let _: &mut rumormill::time::Time = &mut a0.from; }
fn f101(a0: &mut rumormill::explore::Bounds) { let _: &mut Option<rumormill::time::Time> = &mut a0.until; }
fn f102(a0: &mut rumormill::explore::Bounds) { let _: &mut Option<rumormill::id::NodeSet> = &mut a0.nodes; }
fn f103(a0: &mut rumormill::explore::Bounds) { let _: &mut rumormill::time::Span = &mut a0.lasting; }
fn f104(a0: &mut rumormill::explore::Bounds) { let _: &mut rumormill::explore::First = &mut a0.first; }
fn f105() -> rumormill::explore::Class { rumormill::explore::Class::Broken }
fn f106() -> rumormill::explore::Class { rumormill::explore::Class::NoDiskLeft }
fn f107() -> rumormill::explore::Class { rumormill::explore::Class::Unknown }
fn f108() -> rumormill::explore::Empty { rumormill::explore::Empty::NothingToJudge }
fn f109() -> rumormill::explore::Empty { rumormill::explore::Empty::NothingCanGoWrong }
fn f110(a0: &mut rumormill::explore::Failure) { let _: &mut rumormill::explore::Class = &mut a0.class; }
fn f111(a0: &mut rumormill::explore::Failure) { let _: &mut String = &mut a0.fingerprint; }
fn f112(a0: &mut rumormill::explore::Failure) { let _: &mut Vec<rumormill::sim::deviations::Deviation> = &mut a0.deviations; }
fn f113() -> rumormill::explore::First { rumormill::explore::First::Lineage }
fn f114() -> rumormill::explore::First { rumormill::explore::First::Earliest }
fn f115(a0: &mut rumormill::explore::Found) { let _: &mut std::collections::BTreeMap<u32, rumormill::explore::Level> = &mut a0.0; }
fn f116(a0: std::collections::BTreeMap<u32, rumormill::explore::Level>) -> rumormill::explore::Found { rumormill::explore::Found(a0) }
fn f117() -> rumormill::explore::Kind { rumormill::explore::Kind::Lose }
fn f118() -> rumormill::explore::Kind { rumormill::explore::Kind::Delay }
fn f119() -> rumormill::explore::Kind { rumormill::explore::Kind::Duplicate }
fn f120() -> rumormill::explore::Kind { rumormill::explore::Kind::Crash }
fn f121() -> rumormill::explore::Kind { rumormill::explore::Kind::Wipe }
fn f122() -> rumormill::explore::Kind { rumormill::explore::Kind::Pause }
fn f123(a0: &mut rumormill::explore::Level) { let _: &mut rumormill::explore::Part = a0; }
fn f124<'a>(a0: &mut rumormill::explore::OfShard<'a>) { let _: &mut &'a rumormill::explore::Found = &mut a0.0; }
fn f125<'a>(a0: &'a rumormill::explore::Found) -> rumormill::explore::OfShard<'a> { rumormill::explore::OfShard(a0) }
const _: u64 = rumormill::explore::PARTS;
fn f126(a0: &mut rumormill::explore::Part) { let _: &mut u64 = &mut a0.runs; }
fn f127(a0: &mut rumormill::explore::Part) { let _: &mut bool = &mut a0.cut_off; }
fn f128(a0: rumormill::explore::Part) -> rumormill::explore::Part { rumormill::explore::Part { ..a0 } }
fn f129(a0: u64) -> rumormill::explore::Size { rumormill::explore::Size::Exactly(a0) }
fn f130(a0: u64) -> rumormill::explore::Size { rumormill::explore::Size::About(a0) }
fn f131(a0: &dyn rumormill::run::Protocol, a1: &rumormill::scenario::Scenario) -> rumormill::scenario::Scenario { rumormill::explore::base(a0, a1) }
fn f132(a0: &dyn rumormill::run::Protocol, a1: &rumormill::scenario::Scenario, a2: &rumormill::explore::Bounds) -> rumormill::explore::Found { rumormill::explore::explore(a0, a1, a2) }
fn f133(a0: &dyn rumormill::run::Protocol, a1: &rumormill::scenario::Scenario, a2: &rumormill::explore::Bounds, a3: &(dyn Fn() -> bool + Sync)) -> rumormill::explore::Found { rumormill::explore::explore_while(a0, a1, a2, a3) }
fn f134(a0: &mut rumormill::figure::Figure) { let _: &mut &'static str = &mut a0.name; }
fn f135(a0: &mut rumormill::figure::Figure) { let _: &mut rumormill::figure::Unit = &mut a0.unit; }
fn f136(a0: &mut rumormill::figure::Figure) { let _: &mut &'static str = &mut a0.about; }
fn f137(a0: &mut rumormill::figure::Figure) { let _: &mut rumormill::figure::Place = &mut a0.place; }
fn f138(a0: u64) -> rumormill::figure::Metric { rumormill::figure::Metric::Count(a0) }
fn f139(a0: f64) -> rumormill::figure::Metric { rumormill::figure::Metric::Number(a0) }
fn f140(a0: rumormill::time::Span) -> rumormill::figure::Metric { rumormill::figure::Metric::Span(a0) }
fn f141() -> rumormill::figure::Metric { rumormill::figure::Metric::Never }
fn f142() -> rumormill::figure::Metric { rumormill::figure::Metric::None }
const _: &str = rumormill::figure::NEVER;
fn f143() -> rumormill::figure::Place { rumormill::figure::Place::Headline }
fn f144() -> rumormill::figure::Place { rumormill::figure::Place::Asked }
fn f145(a0: &mut rumormill::figure::Times) { let _: &mut &'static str = &mut a0.name; }
fn f146() -> rumormill::figure::Unit { rumormill::figure::Unit::Count }
fn f147() -> rumormill::figure::Unit { rumormill::figure::Unit::Gain }
fn f148() -> rumormill::figure::Unit { rumormill::figure::Unit::Number }
fn f149() -> rumormill::figure::Unit { rumormill::figure::Unit::Share }
fn f150() -> rumormill::figure::Unit { rumormill::figure::Unit::Span }
fn f151() -> rumormill::figure::Unit { rumormill::figure::Unit::Within }
const fn f152<const N: usize>(a0: &[rumormill::figure::Figure], a1: &[rumormill::figure::Figure]) -> [rumormill::figure::Figure; N] { rumormill::figure::joined::<N>(a0, a1) }
fn f153(a0: &str, a1: rumormill::figure::Unit) -> String { rumormill::figure::key(a0, a1) }
fn f154(a0: &mut rumormill::hash::BuildWordHasher) { let _: &mut std::hash::BuildHasherDefault<rumormill::hash::WordHasher> = a0; }
fn f155(a0: &mut rumormill::hash::WordHasher) { let _: &mut rumormill::hash::Words<u64> = a0; }
fn f156<T: std::hash::Hash + ?Sized>(a0: &T) -> u64 { rumormill::hash::hash_of::<T>(a0) }
fn f157(a0: &mut rumormill::id::ClientId) { let _: &mut u32 = &mut a0.0; }
fn f158(a0: u32) -> rumormill::id::ClientId { rumormill::id::ClientId(a0) }
const _: u32 = rumormill::id::MOST_NODES;
fn f159<Own: rumormill::node::Data>(a0: Own) -> impl Sized + Clone + std::fmt::Debug + std::hash::Hash + serde::ser::Serialize + serde::de::DeserializeOwned + 'static { a0 }
fn f160<R, M, T, E>(a0: rumormill::NodeId, a1: M) -> rumormill::node::Effect<R, M, T, E> { rumormill::node::Effect::Send(a0, a1) }
fn f161<R, M, T, E>(a0: rumormill::node::Call, a1: R) -> rumormill::node::Effect<R, M, T, E> { rumormill::node::Effect::Reply(a0, a1) }
fn f162<R, M, T, E>(a0: rumormill::node::Call, a1: rumormill::node::Rejection) -> rumormill::node::Effect<R, M, T, E> { rumormill::node::Effect::Reject(a0, a1) }
fn f163<R, M, T, E>(a0: T, a1: rumormill::time::Span) -> rumormill::node::Effect<R, M, T, E> { rumormill::node::Effect::SetTimer(a0, a1) }
fn f164<R, M, T, E>(a0: T) -> rumormill::node::Effect<R, M, T, E> { rumormill::node::Effect::CancelTimer(a0) }
fn f165<R, M, T, E>(a0: E) -> rumormill::node::Effect<R, M, T, E> { rumormill::node::Effect::Emit(a0) }
fn f166<R, M, T, E>(a0: rumormill::service::Service, a1: u64, a2: Box<rumormill::service::Ask>) -> rumormill::node::Effect<R, M, T, E> { rumormill::node::Effect::Ask(a0, a1, a2) }
fn f167<N>(a0: &mut rumormill::node::EffectOf<N>) where N: rumormill::node::Node, N: rumormill::node::Node { let _: &mut rumormill::node::Effect<rumormill::node::ResponseOf<N>, <N as rumormill::node::Node>::Message, <N as rumormill::node::Node>::Timer, rumormill::node::EventOf<N>> = a0; }
fn f168() -> rumormill::node::ErrorCode { rumormill::node::ErrorCode::Timeout }
fn f169() -> rumormill::node::ErrorCode { rumormill::node::ErrorCode::NodeNotFound }
fn f170() -> rumormill::node::ErrorCode { rumormill::node::ErrorCode::NotSupported }
fn f171() -> rumormill::node::ErrorCode { rumormill::node::ErrorCode::TemporarilyUnavailable }
fn f172() -> rumormill::node::ErrorCode { rumormill::node::ErrorCode::MalformedRequest }
fn f173() -> rumormill::node::ErrorCode { rumormill::node::ErrorCode::Crash }
fn f174() -> rumormill::node::ErrorCode { rumormill::node::ErrorCode::Abort }
fn f175() -> rumormill::node::ErrorCode { rumormill::node::ErrorCode::KeyDoesNotExist }
fn f176() -> rumormill::node::ErrorCode { rumormill::node::ErrorCode::KeyAlreadyExists }
fn f177() -> rumormill::node::ErrorCode { rumormill::node::ErrorCode::PreconditionFailed }
fn f178() -> rumormill::node::ErrorCode { rumormill::node::ErrorCode::TxnConflict }
fn f179<N>(a0: &mut rumormill::node::EventOf<N>) where N: rumormill::node::Node { let _: &mut <<N as rumormill::node::Node>::Workload as rumormill::node::Interface>::Event = a0; }
fn f180<R, M, T>(a0: R, a1: rumormill::node::Call) -> rumormill::node::Input<R, M, T> { rumormill::node::Input::Request(a0, a1) }
fn f181<R, M, T>(a0: rumormill::NodeId, a1: M) -> rumormill::node::Input<R, M, T> { rumormill::node::Input::Message(a0, a1) }
fn f182<R, M, T>(a0: T) -> rumormill::node::Input<R, M, T> { rumormill::node::Input::Timer(a0) }
fn f183<R, M, T>() -> rumormill::node::Input<R, M, T> { rumormill::node::Input::Topology }
fn f184<R, M, T>(a0: u64, a1: Box<Result<rumormill::service::Answer, rumormill::node::Rejection>>) -> rumormill::node::Input<R, M, T> { rumormill::node::Input::Answer(a0, a1) }
fn f185<N>(a0: &mut rumormill::node::InputOf<N>) where N: rumormill::node::Node, N: rumormill::node::Node { let _: &mut rumormill::node::Input<rumormill::node::RequestOf<N>, <N as rumormill::node::Node>::Message, <N as rumormill::node::Node>::Timer> = a0; }
fn f186<Own: rumormill::node::Interface>(a0: Own) -> impl Sized + 'static { a0 }
fn f187<Own: rumormill::node::Interface>(a0: <Own as rumormill::node::Interface>::Request) -> impl rumormill::node::Data { a0 }
fn f188<Own: rumormill::node::Interface>(a0: <Own as rumormill::node::Interface>::Response) -> impl rumormill::node::Data { a0 }
fn f189<Own: rumormill::node::Interface>(a0: <Own as rumormill::node::Interface>::Event) -> impl rumormill::node::Data { a0 }
const _: () = {
    struct Own<Request, Response, Event>(std::marker::PhantomData<fn(Request, Response, Event)>);
    impl<Request: rumormill::node::Data + 'static, Response: rumormill::node::Data + 'static, Event: rumormill::node::Data + 'static> rumormill::node::Interface for Own<Request, Response, Event> {
        type Request = Request;
        type Response = Response;
        type Event = Event;
    }
};
fn f190<'a>(a0: rumormill::NodeId, a1: &'a rumormill::id::Members) -> rumormill::node::Neighbours<'a> { rumormill::node::Neighbours::All(a0, a1) }
fn f191<'a>(a0: &'a [rumormill::NodeId]) -> rumormill::node::Neighbours<'a> { rumormill::node::Neighbours::Listed(a0) }
fn f192<Own: rumormill::node::Node>(a0: Own) -> impl Sized + Sized + 'static { a0 }
fn f193<Own: rumormill::node::Node>() -> &'static str { <Own as rumormill::node::Node>::ABOUT }
fn f194<Own: rumormill::node::Node>(a0: <Own as rumormill::node::Node>::Workload) -> impl rumormill::node::Interface { a0 }
fn f195<Own: rumormill::node::Node>(a0: <Own as rumormill::node::Node>::Config) -> impl rumormill::node::Data { a0 }
fn f196<Own: rumormill::node::Node>(a0: <Own as rumormill::node::Node>::Message) -> impl rumormill::node::Data { a0 }
fn f197<Own: rumormill::node::Node>(a0: <Own as rumormill::node::Node>::Timer) -> impl Copy + Eq + std::hash::Hash + std::fmt::Debug { a0 }
fn f198<Own: rumormill::node::Node>(a0: <Own as rumormill::node::Node>::Durable) -> impl rumormill::node::Data + Default { a0 }
fn f199<Own: rumormill::node::Node>(a0: &<Own as rumormill::node::Node>::Config, a1: <Own as rumormill::node::Node>::Durable, a2: &mut rumormill::node::Context<'_, Own>) -> Own { <Own as rumormill::node::Node>::start(a0, a1, a2) }
fn f200<Own: rumormill::node::Node>(a0: &mut Own, a1: rumormill::node::RequestOf<Own>, a2: rumormill::node::Call, a3: &mut rumormill::node::Context<'_, Own>) { <Own as rumormill::node::Node>::on_request(a0, a1, a2, a3) }
fn f201<Own: rumormill::node::Node>(a0: &mut Own, a1: rumormill::NodeId, a2: <Own as rumormill::node::Node>::Message, a3: &mut rumormill::node::Context<'_, Own>) { <Own as rumormill::node::Node>::on_message(a0, a1, a2, a3) }
fn f202<Own: rumormill::node::Node>(a0: &mut Own, a1: <Own as rumormill::node::Node>::Timer, a2: &mut rumormill::node::Context<'_, Own>) { <Own as rumormill::node::Node>::on_timer(a0, a1, a2) }
fn f203<Own: rumormill::node::Node>(a0: &mut Own, a1: &mut rumormill::node::Context<'_, Own>) { <Own as rumormill::node::Node>::on_topology(a0, a1) }
fn f204<Own: rumormill::node::Node>(a0: &mut Own, a1: u64, a2: Result<rumormill::service::Answer, rumormill::node::Rejection>, a3: &mut rumormill::node::Context<'_, Own>) { <Own as rumormill::node::Node>::on_answer(a0, a1, a2, a3) }
fn f205<'own, Own: rumormill::node::Node>(a0: &'own Own) -> &'own <Own as rumormill::node::Node>::Durable { <Own as rumormill::node::Node>::durable(a0) }
fn f206<Own: rumormill::node::Node>(a0: &<Own as rumormill::node::Node>::Timer) -> bool { <Own as rumormill::node::Node>::is_tick(a0) }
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
        fn durable(self: &Self) -> &<Self as rumormill::node::Node>::Durable { loop {} }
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
        fn start(_: &<Self as rumormill::node::Node>::Config, _: <Self as rumormill::node::Node>::Durable, _: &mut rumormill::node::Context<'_, Self>) -> Self { loop {} }
        fn on_request(self: &mut Self, _: rumormill::node::RequestOf<Self>, _: rumormill::node::Call, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_message(self: &mut Self, _: rumormill::NodeId, _: <Self as rumormill::node::Node>::Message, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_timer(self: &mut Self, _: <Self as rumormill::node::Node>::Timer, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_topology(self: &mut Self, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_answer(self: &mut Self, _: u64, _: Result<rumormill::service::Answer, rumormill::node::Rejection>, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn durable(self: &Self) -> &<Self as rumormill::node::Node>::Durable { loop {} }
        fn is_tick(_: &<Self as rumormill::node::Node>::Timer) -> bool { loop {} }
    }
};
fn f207(a0: &mut rumormill::node::Rejection) { let _: &mut rumormill::node::ErrorCode = &mut a0.code; }
fn f208(a0: &mut rumormill::node::Rejection) { let _: &mut String = &mut a0.text; }
fn f209<N>(a0: &mut rumormill::node::RequestOf<N>) where N: rumormill::node::Node { let _: &mut <<N as rumormill::node::Node>::Workload as rumormill::node::Interface>::Request = a0; }
fn f210<N>(a0: &mut rumormill::node::ResponseOf<N>) where N: rumormill::node::Node { let _: &mut <<N as rumormill::node::Node>::Workload as rumormill::node::Interface>::Response = a0; }
fn f211<'a>(a0: &mut rumormill::picture::Look<'a>) { let _: &mut &'a rumormill::watch::recording::Recording = &mut a0.run; }
fn f212<'a>(a0: &mut rumormill::picture::Look<'a>) { let _: &mut &'a rumormill::id::Members = &mut a0.members; }
fn f213<'a>(a0: &mut rumormill::picture::Look<'a>) { let _: &mut &'a rumormill::watch::recording::spread::Spread = &mut a0.spread; }
fn f214<'a>(a0: &mut rumormill::picture::Look<'a>) { let _: &mut rumormill::picture::Stretch = &mut a0.stretch; }
fn f215<'a>(a0: &mut rumormill::picture::Look<'a>) { let _: &mut &'a [(rumormill::time::Time, f64)] = &mut a0.why; }
fn f216(a0: &mut rumormill::picture::Stretch) { let _: &mut rumormill::time::Time = &mut a0.from; }
fn f217(a0: &mut rumormill::picture::Stretch) { let _: &mut rumormill::time::Time = &mut a0.until; }
fn f218<'a>(a0: &mut rumormill::picture::compare::Compared<'a>) { let _: &mut [&'a str; 2] = &mut a0.names; }
fn f219<'a>(a0: &mut rumormill::picture::compare::Compared<'a>) { let _: &mut &'a [rumormill::sweep::columns::Column] = &mut a0.columns; }
fn f220<'a>(a0: &mut rumormill::picture::compare::Compared<'a>) { let _: &mut &'a rumormill::sweep::compare::Comparison = &mut a0.comparison; }
fn f221<'a>(a0: &mut rumormill::picture::compare::Compared<'a>) { let _: &mut &'a str = &mut a0.text; }
fn f222<'a>(a0: &mut rumormill::picture::compare::Compared<'a>) { let _: &mut &'a str = &mut a0.word; }
fn f223<'a>(a0: &mut rumormill::picture::compare::Compared<'a>) { let _: &mut bool = &mut a0.is_worse; }
fn f224(a0: &rumormill::picture::compare::Compared<'_>) -> rumormill::svg::Drawing { rumormill::picture::compare::drawing(a0) }
fn f225(a0: &rumormill::picture::compare::Compared<'_>) -> String { rumormill::picture::compare::page(a0) }
fn f226(a0: &rumormill::explore::Found, a1: &std::collections::BTreeMap<u32, std::time::Duration>) -> String { rumormill::picture::explore::section(a0, a1) }
fn f227(a0: &rumormill::picture::Look<'_>) -> rumormill::svg::Drawing { rumormill::picture::overview::overview(a0) }
fn f228(a0: &mut rumormill::picture::rumour::Way) { let _: &mut &'static str = &mut a0.name; }
fn f229(a0: &mut rumormill::picture::rumour::Way) { let _: &mut Vec<(u64, Option<u64>)> = &mut a0.fanouts; }
fn f230(a0: &str, a1: &[rumormill::epidemic::Round], a2: Option<&rumormill::epidemic::monte_carlo::Trials>) -> rumormill::svg::Drawing { rumormill::picture::rumour::rounds(a0, a1, a2) }
fn f231(a0: &str, a1: &[rumormill::picture::rumour::Way]) -> rumormill::svg::Drawing { rumormill::picture::rumour::sizes(a0, a1) }
fn f232<'a>(a0: &mut rumormill::picture::run::About<'a>) { let _: &mut &'a str = &mut a0.name; }
fn f233<'a>(a0: &mut rumormill::picture::run::About<'a>) { let _: &mut &'a str = &mut a0.subject; }
fn f234<'a>(a0: &mut rumormill::picture::run::About<'a>) { let _: &mut Option<&'a rumormill::report::Told> = &mut a0.told; }
fn f235<'a>(a0: &mut rumormill::picture::run::About<'a>) { let _: &mut Option<rumormill::topology::Topology> = &mut a0.topology; }
fn f236<'a>(a0: &mut rumormill::picture::run::About<'a>) { let _: &mut Option<&'a str> = &mut a0.value; }
fn f237<'a>(a0: &mut rumormill::picture::run::About<'a>) { let _: &mut &'a str = &mut a0.note; }
fn f238<'a>(a0: &mut rumormill::picture::run::About<'a>) { let _: &mut &'a str = &mut a0.above; }
fn f239<'a>(a0: &mut rumormill::picture::run::About<'a>) { let _: &mut Option<rumormill::time::Time> = &mut a0.at; }
fn f240(a0: &rumormill::picture::Look<'_>, a1: &rumormill::picture::run::About<'_>) -> rumormill::svg::Drawing { rumormill::picture::run::drawing(a0, a1) }
fn f241(a0: &rumormill::picture::Look<'_>, a1: &rumormill::picture::run::About<'_>) -> String { rumormill::picture::run::page(a0, a1) }
fn f242(a0: &rumormill::picture::Look<'_>) -> rumormill::svg::Drawing { rumormill::picture::spacetime::spacetime(a0) }
fn f243(a0: &rumormill::sweep::findings::Findings<'_>) -> rumormill::svg::Drawing { rumormill::picture::sweep::drawing(a0) }
fn f244(a0: &rumormill::sweep::findings::Findings<'_>) -> String { rumormill::picture::sweep::page(a0) }
fn f245(a0: &mut rumormill::process::Ended) { let _: &mut rumormill::process::Observed = &mut a0.seen; }
fn f246(a0: &mut rumormill::process::Ended) { let _: &mut Vec<rumormill::workload::Problem> = &mut a0.problems; }
fn f247(a0: &mut rumormill::process::Ended) { let _: &mut Vec<String> = &mut a0.warnings; }
fn f248(a0: &mut rumormill::process::Ended) { let _: &mut Vec<String> = &mut a0.last_words; }
fn f249(a0: &mut rumormill::process::Ended) { let _: &mut bool = &mut a0.interrupted; }
fn f250() -> rumormill::process::Guard { rumormill::process::Guard::Nobody }
fn f251() -> rumormill::process::Guard { rumormill::process::Guard::ThisProgram }
fn f252<Own: rumormill::process::Judge>(a0: Own) -> impl Sized + Sync { a0 }
fn f253<Own: rumormill::process::Judge>(a0: &Own, a1: &rumormill::scenario::Scenario) -> rumormill::sim::Setup<rumormill::process::Foreign> { <Own as rumormill::process::Judge>::setup(a0, a1) }
fn f254<Own: rumormill::process::Judge>(a0: &Own) -> bool { <Own as rumormill::process::Judge>::tells_topology(a0) }
fn f255<Own: rumormill::process::Judge>(a0: &Own, a1: rumormill::workload::Effects) -> bool { <Own as rumormill::process::Judge>::waits_on(a0, a1) }
fn f256<Own: rumormill::process::Judge>(a0: &Own, a1: &str, a2: &str) -> Result<String, rumormill::wire::DecodeError> { <Own as rumormill::process::Judge>::response(a0, a1, a2) }
fn f257<Own: rumormill::process::Judge>(a0: &Own, a1: &rumormill::scenario::Scenario, a2: rumormill::process::Observed, a3: Vec<rumormill::workload::Problem>, a4: rumormill::time::Span) -> rumormill::run::Summary { <Own as rumormill::process::Judge>::judged(a0, a1, a2, a3, a4) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::process::Judge for Own<Any> {
        fn setup(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::sim::Setup<rumormill::process::Foreign> { loop {} }
        fn tells_topology(self: &Self) -> bool { loop {} }
        fn waits_on(self: &Self, _: rumormill::workload::Effects) -> bool { loop {} }
        fn response(self: &Self, _: &str, _: &str) -> Result<String, rumormill::wire::DecodeError> { loop {} }
        fn judged(self: &Self, _: &rumormill::scenario::Scenario, _: rumormill::process::Observed, _: Vec<rumormill::workload::Problem>, _: rumormill::time::Span) -> rumormill::run::Summary { loop {} }
    }
};
fn f258() -> rumormill::process::Logs { rumormill::process::Logs::Nowhere }
fn f259() -> rumormill::process::Logs { rumormill::process::Logs::Stderr }
fn f260(a0: std::path::PathBuf) -> rumormill::process::Logs { rumormill::process::Logs::Folder(a0) }
fn f261(a0: &mut rumormill::process::Observed) { let _: &mut Vec<rumormill::workload::Entry<rumormill::process::Body, rumormill::process::Body>> = &mut a0.history; }
fn f262(a0: &mut rumormill::process::Observed) { let _: &mut rumormill::sim::Counters = &mut a0.counters; }
fn f263(a0: &mut rumormill::process::Observed) { let _: &mut rumormill::time::Time = &mut a0.ended; }
fn f264(a0: &mut rumormill::process::Observed) { let _: &mut rumormill::id::Members = &mut a0.members; }
fn f265(a0: &mut rumormill::process::Observed) { let _: &mut Vec<rumormill::sim::fault::Fault> = &mut a0.faults; }
fn f266(a0: &mut rumormill::process::Observed) { let _: &mut Vec<u64> = &mut a0.cut_by; }
fn f267(a0: &mut rumormill::process::Observed) { let _: &mut Vec<(rumormill::NodeId, rumormill::time::Time)> = &mut a0.wipes; }
fn f268(a0: &mut rumormill::process::Program) { let _: &mut std::path::PathBuf = &mut a0.path; }
fn f269(a0: &mut rumormill::process::Program) { let _: &mut Vec<String> = &mut a0.args; }
fn f270(a0: &mut rumormill::process::Program) { let _: &mut rumormill::process::Logs = &mut a0.logs; }
fn f271(a0: &mut rumormill::process::Program) { let _: &mut rumormill::process::Guard = &mut a0.guard; }
fn f272(a0: &mut rumormill::process::Program) { let _: &mut rumormill::process::Wire = &mut a0.wire; }
fn f273(a0: std::io::Error) -> rumormill::process::Unfit { rumormill::process::Unfit::NotStarted(a0) }
fn f274(a0: String) -> rumormill::process::Unfit { rumormill::process::Unfit::Unready(a0) }
fn f275(a0: &mut rumormill::process::Wire) { let _: &mut bool = &mut a0.sent; }
fn f276(a0: &mut rumormill::process::Wire) { let _: &mut bool = &mut a0.received; }
fn f277(a0: rumormill::process::Wire) -> rumormill::process::Wire { rumormill::process::Wire { ..a0 } }
fn f278(a0: &[rumormill::NodeId]) -> (u32, rumormill::id::NodeSet) { rumormill::process::absent(a0) }
fn f279(a0: u32, a1: std::process::Command, a2: &mut dyn std::io::Write) -> std::io::Result<u8> { rumormill::process::guard(a0, a1, a2) }
fn f280(a0: std::process::Command, a1: &mut dyn std::io::Write) -> std::io::Error { rumormill::process::hold_still_and_become(a0, a1) }
fn f281<W: rumormill::workload::Workload>() -> &'static dyn rumormill::process::Judge { rumormill::process::judge_of::<W>() }
fn f282<'a>(a0: rumormill::sim::Setup<rumormill::process::Foreign>, a1: &'a dyn rumormill::process::Judge, a2: &'a rumormill::process::Program, a3: &std::sync::atomic::AtomicBool, a4: Option<&'a mut dyn rumormill::sim::Onlooker>) -> std::io::Result<rumormill::process::Ended> { rumormill::process::run(a0, a1, a2, a3, a4) }
fn f283(a0: u32) -> Option<std::process::Command> { rumormill::process::same_as(a0) }
fn f284(a0: rumormill::run::Summary, a1: &rumormill::watch::recording::Recording, a2: &rumormill::id::Members) -> rumormill::run::Summary { rumormill::process::with_stories(a0, a1, a2) }
fn f285(a0: &mut rumormill::protocol::Named) { let _: &mut &'static str = &mut a0.name; }
fn f286(a0: &mut rumormill::protocol::Named) { let _: &mut &'static str = &mut a0.about; }
fn f287(a0: &mut rumormill::protocol::Named) { let _: &mut &'static str = &mut a0.workload; }
fn f288(a0: &mut rumormill::protocol::Named) { let _: &mut &'static str = &mut a0.workload_about; }
fn f289(a0: &mut rumormill::protocol::Named) { let _: &mut &'static [rumormill::workload::Trouble] = &mut a0.survives; }
fn f290(a0: &mut rumormill::protocol::Named) { let _: &mut &'static dyn rumormill::run::Protocol = &mut a0.protocol; }
fn f291(a0: &mut rumormill::protocol::Named) { let _: &mut &'static [rumormill::figure::Figure] = &mut a0.figures; }
fn f292(a0: &mut rumormill::protocol::Named) { let _: &mut fn(&rumormill::scenario::document::Document, u64) -> Result<rumormill::stdio::Stdio, rumormill::scenario::document::Misfit> = &mut a0.serve; }
fn f293(a0: &mut rumormill::protocol::Named) { let _: &mut &'static dyn rumormill::process::Judge = &mut a0.judge; }
fn f294() -> rumormill::protocol::Protocols { rumormill::protocol::all() }
fn f295(a0: rumormill::Value) -> rumormill::protocol::caspaxos::Answer { rumormill::protocol::caspaxos::Answer::Holds(a0) }
fn f296() -> rumormill::protocol::caspaxos::Answer { rumormill::protocol::caspaxos::Answer::Changed }
fn f297(a0: rumormill::Value) -> rumormill::protocol::caspaxos::Answer { rumormill::protocol::caspaxos::Answer::Differs(a0) }
fn f298() -> rumormill::protocol::caspaxos::Ask { rumormill::protocol::caspaxos::Ask::Read }
fn f299(a0: rumormill::Value) -> rumormill::protocol::caspaxos::Ask { rumormill::protocol::caspaxos::Ask::Write(a0) }
fn f300(a0: rumormill::Value, a1: rumormill::Value) -> rumormill::protocol::caspaxos::Ask { rumormill::protocol::caspaxos::Ask::Cas(a0, a1) }
fn f301(a0: &mut rumormill::protocol::caspaxos::Ballot) { let _: &mut u64 = &mut a0.round; }
fn f302(a0: &mut rumormill::protocol::caspaxos::Ballot) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f303(a0: &mut rumormill::protocol::caspaxos::Ballot) { let _: &mut u64 = &mut a0.life; }
fn f304(a0: &mut rumormill::protocol::caspaxos::Ballot) { let _: &mut u64 = &mut a0.step; }
fn f305(a0: &mut rumormill::protocol::caspaxos::Batch) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f306(a0: &mut rumormill::protocol::caspaxos::Batch) { let _: &mut u64 = &mut a0.life; }
fn f307(a0: &mut rumormill::protocol::caspaxos::Batch) { let _: &mut u64 = &mut a0.number; }
fn f308(a0: &mut rumormill::protocol::caspaxos::Batch) { let _: &mut Vec<rumormill::protocol::caspaxos::Ask> = &mut a0.asks; }
fn f309(a0: &mut rumormill::protocol::caspaxos::Config) { let _: &mut rumormill::time::Span = &mut a0.retry; }
fn f310(a0: &mut rumormill::protocol::caspaxos::Config) { let _: &mut rumormill::time::Span = &mut a0.patience; }
fn f311(a0: rumormill::protocol::caspaxos::Config) -> rumormill::protocol::caspaxos::Config { rumormill::protocol::caspaxos::Config { ..a0 } }
fn f312(a0: Box<rumormill::protocol::caspaxos::Submitted>) -> rumormill::protocol::caspaxos::Message { rumormill::protocol::caspaxos::Message::Submit(a0) }
fn f313(a0: &mut rumormill::protocol::caspaxos::Message) { if let rumormill::protocol::caspaxos::Message::Served { key, number, life, answers, .. } = a0 { let _: &mut rumormill::Value = key; let _: &mut u64 = number; let _: &mut u64 = life; let _: &mut Vec<rumormill::protocol::caspaxos::Answer> = answers; } }
fn f314(a0: &mut rumormill::protocol::caspaxos::Message) { if let rumormill::protocol::caspaxos::Message::Prepare { key, ballot, .. } = a0 { let _: &mut rumormill::Value = key; let _: &mut rumormill::protocol::caspaxos::Ballot = ballot; } }
fn f315(a0: Box<rumormill::protocol::caspaxos::Promise>) -> rumormill::protocol::caspaxos::Message { rumormill::protocol::caspaxos::Message::Promise(a0) }
fn f316(a0: Box<rumormill::protocol::caspaxos::Proposed>) -> rumormill::protocol::caspaxos::Message { rumormill::protocol::caspaxos::Message::Accept(a0) }
fn f317(a0: &mut rumormill::protocol::caspaxos::Message) { if let rumormill::protocol::caspaxos::Message::Accepted { key, ballot, .. } = a0 { let _: &mut rumormill::Value = key; let _: &mut rumormill::protocol::caspaxos::Ballot = ballot; } }
fn f318(a0: &mut rumormill::protocol::caspaxos::Message) { if let rumormill::protocol::caspaxos::Message::Refused { key, ballot, promised, .. } = a0 { let _: &mut rumormill::Value = key; let _: &mut rumormill::protocol::caspaxos::Ballot = ballot; let _: &mut rumormill::protocol::caspaxos::Ballot = promised; } }
fn f319(a0: &mut rumormill::protocol::caspaxos::Promise) { let _: &mut rumormill::Value = &mut a0.key; }
fn f320(a0: &mut rumormill::protocol::caspaxos::Promise) { let _: &mut rumormill::protocol::caspaxos::Ballot = &mut a0.ballot; }
fn f321(a0: &mut rumormill::protocol::caspaxos::Promise) { let _: &mut rumormill::protocol::caspaxos::Ballot = &mut a0.accepted; }
fn f322(a0: &mut rumormill::protocol::caspaxos::Promise) { let _: &mut rumormill::protocol::caspaxos::Register = &mut a0.register; }
fn f323(a0: &mut rumormill::protocol::caspaxos::Proposed) { let _: &mut rumormill::Value = &mut a0.key; }
fn f324(a0: &mut rumormill::protocol::caspaxos::Proposed) { let _: &mut rumormill::protocol::caspaxos::Ballot = &mut a0.ballot; }
fn f325(a0: &mut rumormill::protocol::caspaxos::Proposed) { let _: &mut rumormill::protocol::caspaxos::Register = &mut a0.register; }
fn f326(a0: &mut rumormill::protocol::caspaxos::Submitted) { let _: &mut rumormill::Value = &mut a0.key; }
fn f327(a0: &mut rumormill::protocol::caspaxos::Submitted) { let _: &mut rumormill::protocol::caspaxos::Batch = &mut a0.batch; }
fn f328(a0: u32) -> rumormill::protocol::caspaxos::Timer { rumormill::protocol::caspaxos::Timer::Submit(a0) }
fn f329(a0: u32) -> rumormill::protocol::caspaxos::Timer { rumormill::protocol::caspaxos::Timer::GiveUp(a0) }
fn f330(a0: u32) -> rumormill::protocol::caspaxos::Timer { rumormill::protocol::caspaxos::Timer::Propose(a0) }
fn f331(a0: u32) -> rumormill::protocol::caspaxos::Timer { rumormill::protocol::caspaxos::Timer::Leave(a0) }
fn f332(a0: &mut rumormill::protocol::counter::Config) { let _: &mut u32 = &mut a0.fanout; }
fn f333(a0: &mut rumormill::protocol::counter::Config) { let _: &mut Option<rumormill::time::Span> = &mut a0.anti_entropy; }
fn f334(a0: rumormill::protocol::counter::Config) -> rumormill::protocol::counter::Config { rumormill::protocol::counter::Config { ..a0 } }
fn f335(a0: &mut rumormill::protocol::counter::GCounter) { let _: &mut rumormill::protocol::counter::Counter<rumormill::workload::counter::Growing> = a0; }
fn f336(a0: Box<rumormill::protocol::counter::Tally>) -> rumormill::protocol::counter::Message { rumormill::protocol::counter::Message::News(a0) }
fn f337(a0: &mut rumormill::protocol::counter::Message) { if let rumormill::protocol::counter::Message::Digest { hash, .. } = a0 { let _: &mut u64 = hash; } }
fn f338(a0: &mut rumormill::protocol::counter::Message) { if let rumormill::protocol::counter::Message::Differ { tallies, .. } = a0 { let _: &mut Vec<rumormill::protocol::counter::Tally> = tallies; } }
fn f339(a0: &mut rumormill::protocol::counter::Message) { if let rumormill::protocol::counter::Message::Repair { tallies, .. } = a0 { let _: &mut Vec<rumormill::protocol::counter::Tally> = tallies; } }
fn f340(a0: &mut rumormill::protocol::counter::PnCounter) { let _: &mut rumormill::protocol::counter::Counter<rumormill::workload::counter::Any> = a0; }
fn f341(a0: &mut rumormill::protocol::counter::Tally) { let _: &mut rumormill::workload::counter::Slot = &mut a0.slot; }
fn f342(a0: &mut rumormill::protocol::counter::Tally) { let _: &mut u64 = &mut a0.up; }
fn f343(a0: &mut rumormill::protocol::counter::Tally) { let _: &mut u64 = &mut a0.down; }
fn f344() -> rumormill::protocol::counter::Timer { rumormill::protocol::counter::Timer::AntiEntropy }
fn f345() -> rumormill::protocol::echo::Echoer { rumormill::protocol::echo::Echoer }
fn f346(a0: &mut rumormill::protocol::flood::Config) { let _: &mut Option<rumormill::time::Span> = &mut a0.retry; }
fn f347(a0: &mut rumormill::protocol::flood::Config) { let _: &mut rumormill::time::Span = &mut a0.batch; }
fn f348(a0: &mut rumormill::protocol::flood::Config) { let _: &mut Option<rumormill::time::Span> = &mut a0.hub_batch; }
fn f349(a0: &mut rumormill::protocol::flood::Config) { let _: &mut rumormill::protocol::flood::Overlay = &mut a0.overlay; }
fn f350(a0: &mut rumormill::protocol::flood::Config) { let _: &mut Option<rumormill::protocol::flood::Safeguard> = &mut a0.without; }
fn f351(a0: rumormill::protocol::flood::Config) -> rumormill::protocol::flood::Config { rumormill::protocol::flood::Config { ..a0 } }
fn f352(a0: &mut rumormill::protocol::flood::Message) { if let rumormill::protocol::flood::Message::Tell { messages, receipt, .. } = a0 { let _: &mut rumormill::protocol::flood::Few<rumormill::protocol::flood::Told> = messages; let _: &mut Option<rumormill::protocol::flood::Receipt> = receipt; } }
fn f353(a0: &mut rumormill::protocol::flood::Message) { if let rumormill::protocol::flood::Message::Ack { numbers, .. } = a0 { let _: &mut rumormill::protocol::flood::Few<u64> = numbers; } }
fn f354(a0: &mut rumormill::protocol::flood::Message) { if let rumormill::protocol::flood::Message::Hello { disk, .. } = a0 { let _: &mut u64 = disk; } }
fn f355(a0: &mut rumormill::protocol::flood::Message) { if let rumormill::protocol::flood::Message::Welcome { disk, .. } = a0 { let _: &mut u64 = disk; } }
fn f356() -> rumormill::protocol::flood::Overlay { rumormill::protocol::flood::Overlay::Given }
fn f357() -> rumormill::protocol::flood::Overlay { rumormill::protocol::flood::Overlay::Star }
fn f358(a0: std::num::NonZeroU32) -> rumormill::protocol::flood::Overlay { rumormill::protocol::flood::Overlay::Tree(a0) }
fn f359(a0: &mut rumormill::protocol::flood::Receipt) { let _: &mut u64 = &mut a0.disk; }
fn f360(a0: &mut rumormill::protocol::flood::Receipt) { let _: &mut rumormill::protocol::flood::Few<u64> = &mut a0.numbers; }
fn f361() -> rumormill::protocol::flood::Safeguard { rumormill::protocol::flood::Safeguard::TellAgain }
fn f362() -> rumormill::protocol::flood::Safeguard { rumormill::protocol::flood::Safeguard::Refill }
fn f363() -> rumormill::protocol::flood::Safeguard { rumormill::protocol::flood::Safeguard::DoubtOldDisks }
fn f364() -> rumormill::protocol::flood::Timer { rumormill::protocol::flood::Timer::Flush }
fn f365(a0: rumormill::NodeId) -> rumormill::protocol::flood::Timer { rumormill::protocol::flood::Timer::Retry(a0) }
fn f366() -> rumormill::protocol::flood::Timer { rumormill::protocol::flood::Timer::Hello }
fn f367(a0: &mut rumormill::protocol::flood::Told) { let _: &mut rumormill::Value = &mut a0.message; }
fn f368(a0: &mut rumormill::protocol::flood::Told) { let _: &mut Option<u32> = &mut a0.hops; }
fn f369(a0: &mut rumormill::protocol::g_set::Message) { if let rumormill::protocol::g_set::Message::Rumor { message, hops, .. } = a0 { let _: &mut rumormill::Value = message; let _: &mut u32 = hops; } }
fn f370(a0: &mut rumormill::protocol::g_set::Message) { if let rumormill::protocol::g_set::Message::Digest { sums, .. } = a0 { let _: &mut Box<[u64]> = sums; } }
fn f371(a0: Box<rumormill::protocol::gossip::Differ>) -> rumormill::protocol::g_set::Message { rumormill::protocol::g_set::Message::Differ(a0) }
fn f372(a0: Box<rumormill::protocol::gossip::Repair>) -> rumormill::protocol::g_set::Message { rumormill::protocol::g_set::Message::Repair(a0) }
fn f373(a0: &mut rumormill::protocol::glossary::Knob) { let _: &mut String = &mut a0.name; }
fn f374(a0: &mut rumormill::protocol::glossary::Knob) { let _: &mut Option<String> = &mut a0.default; }
fn f375(a0: &mut rumormill::protocol::glossary::Knob) { let _: &mut bool = &mut a0.is_required; }
fn f376(a0: &mut rumormill::protocol::glossary::Knob) { let _: &mut String = &mut a0.about; }
fn f377(a0: &rumormill::protocol::Protocols) -> String { rumormill::protocol::glossary::glossary(a0) }
fn f378(a0: &rumormill::protocol::Protocols) -> Vec<(&rumormill::protocol::Named, Vec<rumormill::protocol::glossary::Knob>)> { rumormill::protocol::glossary::of_protocols(a0) }
fn f379(a0: &mut rumormill::protocol::gossip::Differ) { let _: &mut u64 = &mut a0.of; }
fn f380(a0: &mut rumormill::protocol::gossip::Differ) { let _: &mut Vec<u64> = &mut a0.buckets; }
fn f381(a0: &mut rumormill::protocol::gossip::Differ) { let _: &mut Vec<u64> = &mut a0.have; }
fn f382(a0: &mut rumormill::protocol::gossip::Repair) { let _: &mut Vec<rumormill::Value> = &mut a0.messages; }
fn f383(a0: &mut rumormill::protocol::gossip::Repair) { let _: &mut Vec<u64> = &mut a0.want; }
fn f384(a0: &mut rumormill::protocol::kv_counter::KvGCounter) { let _: &mut rumormill::protocol::kv_counter::KvCounter<rumormill::workload::counter::Growing> = a0; }
fn f385(a0: &mut rumormill::protocol::kv_counter::KvPnCounter) { let _: &mut rumormill::protocol::kv_counter::KvCounter<rumormill::workload::counter::Any> = a0; }
fn f386(a0: &mut rumormill::protocol::relay::Batch) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f387(a0: &mut rumormill::protocol::relay::Batch) { let _: &mut u64 = &mut a0.disk; }
fn f388(a0: &mut rumormill::protocol::relay::Batch) { let _: &mut u64 = &mut a0.start; }
fn f389(a0: &mut rumormill::protocol::relay::Batch) { let _: &mut Option<u32> = &mut a0.hops; }
fn f390(a0: &mut rumormill::protocol::relay::Batch) { let _: &mut Vec<rumormill::Value> = &mut a0.messages; }
fn f391(a0: &mut rumormill::protocol::relay::Config) { let _: &mut rumormill::time::Span = &mut a0.period; }
fn f392(a0: &mut rumormill::protocol::relay::Config) { let _: &mut rumormill::time::Span = &mut a0.margin; }
fn f393(a0: &mut rumormill::protocol::relay::Config) { let _: &mut rumormill::time::Span = &mut a0.ack; }
fn f394(a0: &mut rumormill::protocol::relay::Config) { let _: &mut rumormill::time::Span = &mut a0.patience; }
fn f395(a0: &mut rumormill::protocol::relay::Config) { let _: &mut Option<rumormill::protocol::relay::Safeguard> = &mut a0.without; }
fn f396(a0: rumormill::protocol::relay::Config) -> rumormill::protocol::relay::Config { rumormill::protocol::relay::Config { ..a0 } }
fn f397(a0: Box<rumormill::protocol::relay::Relayed>) -> rumormill::protocol::relay::Message { rumormill::protocol::relay::Message::Relay(a0) }
fn f398(a0: &mut rumormill::protocol::relay::Relayed) { let _: &mut u64 = &mut a0.disk; }
fn f399(a0: &mut rumormill::protocol::relay::Relayed) { let _: &mut rumormill::NodeId = &mut a0.hub; }
fn f400(a0: &mut rumormill::protocol::relay::Relayed) { let _: &mut u64 = &mut a0.count; }
fn f401(a0: &mut rumormill::protocol::relay::Relayed) { let _: &mut Vec<(rumormill::NodeId, u64, u64)> = &mut a0.have; }
fn f402(a0: &mut rumormill::protocol::relay::Relayed) { let _: &mut Vec<rumormill::protocol::relay::Batch> = &mut a0.data; }
fn f403(a0: &mut rumormill::protocol::relay::Relayed) { let _: &mut Option<u64> = &mut a0.want; }
fn f404(a0: &mut rumormill::protocol::relay::Relayed) { let _: &mut Option<u64> = &mut a0.answer; }
fn f405(a0: &mut rumormill::protocol::relay::Relayed) { let _: &mut Option<rumormill::time::Span> = &mut a0.flush; }
fn f406(a0: &mut rumormill::protocol::relay::Relayed) { let _: &mut Option<rumormill::time::Time> = &mut a0.clock; }
fn f407(a0: &mut rumormill::protocol::relay::Relayed) { let _: &mut Option<(rumormill::time::Time, rumormill::time::Span)> = &mut a0.echo; }
fn f408() -> rumormill::protocol::relay::Safeguard { rumormill::protocol::relay::Safeguard::Entrust }
fn f409() -> rumormill::protocol::relay::Safeguard { rumormill::protocol::relay::Safeguard::SendAgain }
fn f410() -> rumormill::protocol::relay::Safeguard { rumormill::protocol::relay::Safeguard::AskAfterDisks }
fn f411(a0: &mut rumormill::protocol::relay::Stream) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f412(a0: &mut rumormill::protocol::relay::Stream) { let _: &mut u64 = &mut a0.disk; }
fn f413() -> rumormill::protocol::relay::Timer { rumormill::protocol::relay::Timer::Up }
fn f414() -> rumormill::protocol::relay::Timer { rumormill::protocol::relay::Timer::Flush }
fn f415(a0: rumormill::NodeId) -> rumormill::protocol::relay::Timer { rumormill::protocol::relay::Timer::Ack(a0) }
fn f416(a0: rumormill::NodeId) -> rumormill::protocol::relay::Timer { rumormill::protocol::relay::Timer::Patience(a0) }
fn f417(a0: rumormill::NodeId) -> rumormill::protocol::relay::Timer { rumormill::protocol::relay::Timer::Probe(a0) }
fn f418() -> rumormill::protocol::relay::Timer { rumormill::protocol::relay::Timer::Pull }
fn f419() -> rumormill::protocol::relay::Timer { rumormill::protocol::relay::Timer::Heartbeat }
fn f420() -> rumormill::protocol::relay::Timer { rumormill::protocol::relay::Timer::Overdue }
fn f421() -> rumormill::protocol::relay::Timer { rumormill::protocol::relay::Timer::FollowUp }
fn f422<Own: rumormill::protocol::rumors::Spreads>(a0: Own) -> impl Sized + rumormill::node::Node<Config = rumormill::protocol::counter::Config, Message = rumormill::protocol::g_set::Message, Timer = rumormill::protocol::counter::Timer, Workload: rumormill::node::Interface<Event = rumormill::workload::broadcast::Event>> { a0 }
fn f423(a0: &rumormill::protocol::Protocols) -> serde_json::value::Value { rumormill::protocol::schema(a0) }
fn f424(a0: &mut rumormill::protocol::txn::Config) { let _: &mut rumormill::time::Span = &mut a0.patience; }
fn f425(a0: rumormill::protocol::txn::Config) -> rumormill::protocol::txn::Config { rumormill::protocol::txn::Config { ..a0 } }
fn f426<S: rumormill::workload::txn::step::Store>(a0: &mut rumormill::protocol::txn::Job<S>) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f427<S: rumormill::workload::txn::step::Store>(a0: &mut rumormill::protocol::txn::Job<S>) { let _: &mut u64 = &mut a0.life; }
fn f428<S: rumormill::workload::txn::step::Store>(a0: &mut rumormill::protocol::txn::Job<S>) { let _: &mut u64 = &mut a0.number; }
fn f429<S: rumormill::workload::txn::step::Store>(a0: &mut rumormill::protocol::txn::Job<S>) { let _: &mut Vec<rumormill::workload::txn::step::Step<S>> = &mut a0.txn; }
fn f430<S: rumormill::workload::txn::step::Store>(a0: &mut rumormill::protocol::txn::Message<S>) { if let rumormill::protocol::txn::Message::Hand { jobs, .. } = a0 { let _: &mut Vec<rumormill::protocol::txn::Job<S>> = jobs; } }
fn f431<S: rumormill::workload::txn::step::Store>(a0: &mut rumormill::protocol::txn::Message<S>) { if let rumormill::protocol::txn::Message::Done { jobs, .. } = a0 { let _: &mut Vec<rumormill::protocol::txn::Job<S>> = jobs; } }
fn f432(a0: u64) -> rumormill::protocol::txn::Timer { rumormill::protocol::txn::Timer::Patience(a0) }
const _: u32 = rumormill::report::FORMAT;
fn f433() -> rumormill::report::Overridden { rumormill::report::Overridden::No }
fn f434() -> rumormill::report::Overridden { rumormill::report::Overridden::Yes }
fn f435() -> rumormill::report::Paint { rumormill::report::Paint::Colour }
fn f436() -> rumormill::report::Paint { rumormill::report::Paint::Plain }
fn f437(a0: &mut rumormill::report::Shown) { let _: &mut String = &mut a0.key; }
fn f438(a0: &mut rumormill::report::Shown) { let _: &mut serde_json::value::Value = &mut a0.value; }
fn f439(a0: &mut rumormill::report::Shown) { let _: &mut String = &mut a0.text; }
fn f440(a0: &mut rumormill::report::Shown) { let _: &mut String = &mut a0.about; }
fn f441(a0: &mut rumormill::report::Told) { let _: &mut String = &mut a0.scenario; }
fn f442(a0: &mut rumormill::report::Told) { let _: &mut String = &mut a0.subject; }
fn f443(a0: &mut rumormill::report::Told) { let _: &mut rumormill::workload::Verdict = &mut a0.verdict; }
fn f444(a0: &mut rumormill::report::Told) { let _: &mut String = &mut a0.expected; }
fn f445(a0: &mut rumormill::report::Told) { let _: &mut String = &mut a0.verdicts; }
fn f446(a0: &mut rumormill::report::Told) { let _: &mut Vec<rumormill::report::Trouble> = &mut a0.problems; }
fn f447(a0: &mut rumormill::report::Told) { let _: &mut Vec<String> = &mut a0.stories; }
fn f448(a0: &mut rumormill::report::Told) { let _: &mut Vec<String> = &mut a0.unmet; }
fn f449(a0: &mut rumormill::report::Told) { let _: &mut Vec<String> = &mut a0.warnings; }
fn f450(a0: &mut rumormill::report::Told) { let _: &mut String = &mut a0.text; }
fn f451(a0: &mut rumormill::report::Told) { let _: &mut Vec<rumormill::report::Shown> = &mut a0.figures; }
fn f452(a0: &mut rumormill::report::Told) { let _: &mut String = &mut a0.digest; }
fn f453(a0: &mut rumormill::report::Told) { let _: &mut String = &mut a0.replay; }
fn f454(a0: &mut rumormill::report::Trouble) { let _: &mut String = &mut a0.text; }
fn f455(a0: &mut rumormill::report::Trouble) { let _: &mut Option<String> = &mut a0.value; }
fn f456(a0: &mut rumormill::rng::Reseed) { let _: &mut rumormill::time::Time = &mut a0.from; }
fn f457(a0: &mut rumormill::rng::Reseed) { let _: &mut u64 = &mut a0.seed; }
fn f458(a0: &mut rumormill::run::Drawn) { let _: &mut Vec<rumormill::scenario::ExplicitOperation> = &mut a0.operations; }
fn f459(a0: &mut rumormill::run::Drawn) { let _: &mut Vec<rumormill::sim::fault::Fault> = &mut a0.faults; }
fn f460(a0: &mut rumormill::run::Drawn) { let _: &mut rumormill::sim::WhenBusy = &mut a0.when_busy; }
fn f461(a0: &mut rumormill::run::Drawn) { let _: &mut Option<u32> = &mut a0.turns; }
fn f462(a0: &mut rumormill::run::Judgement) { let _: &mut rumormill::workload::Verdict = &mut a0.verdict; }
fn f463(a0: &mut rumormill::run::Judgement) { let _: &mut Option<String> = &mut a0.fails; }
fn f464(a0: &mut rumormill::run::Judgement) { let _: &mut Vec<rumormill::Value> = &mut a0.values; }
fn f465(a0: &mut rumormill::run::Judgement) { let _: &mut u64 = &mut a0.wipes; }
fn f466(a0: &mut rumormill::run::Judgement) { let _: &mut usize = &mut a0.missed; }
const _: &[rumormill::figure::Figure] = rumormill::run::METRICS;
fn f467<Own: rumormill::run::Protocol>(a0: Own) -> impl Sized + Sync { a0 }
fn f468<Own: rumormill::run::Protocol>(a0: &Own, a1: &rumormill::scenario::Scenario, a2: &rumormill::scenario::document::Document) -> Result<rumormill::scenario::Scenario, rumormill::scenario::document::Misfit> { <Own as rumormill::run::Protocol>::in_full(a0, a1, a2) }
fn f469<Own: rumormill::run::Protocol>(a0: &Own, a1: &rumormill::scenario::Scenario) -> rumormill::run::Drawn { <Own as rumormill::run::Protocol>::drawn(a0, a1) }
fn f470<Own: rumormill::run::Protocol>(a0: &Own, a1: &rumormill::scenario::Scenario, a2: Option<rumormill::rng::Reseed>, a3: Option<&mut dyn rumormill::sim::Onlooker>) -> rumormill::run::Summary { <Own as rumormill::run::Protocol>::run(a0, a1, a2, a3) }
fn f471<'a, Own: rumormill::run::Protocol>(a0: &'a Own, a1: &'a rumormill::scenario::Scenario) -> Box<dyn rumormill::run::Trials + 'a> { <Own as rumormill::run::Protocol>::trials(a0, a1) }
fn f472<'own, Own: rumormill::run::Protocol>(a0: &'own Own) -> &'own str { <Own as rumormill::run::Protocol>::arguments(a0) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::run::Protocol for Own<Any> {
        fn in_full(self: &Self, _: &rumormill::scenario::Scenario, _: &rumormill::scenario::document::Document) -> Result<rumormill::scenario::Scenario, rumormill::scenario::document::Misfit> { loop {} }
        fn drawn(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::run::Drawn { loop {} }
        fn run(self: &Self, _: &rumormill::scenario::Scenario, _: Option<rumormill::rng::Reseed>, _: Option<&mut dyn rumormill::sim::Onlooker>) -> rumormill::run::Summary { loop {} }
        fn trials<'a>(self: &'a Self, _: &'a rumormill::scenario::Scenario) -> Box<dyn rumormill::run::Trials + 'a> { loop {} }
    }
};
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::run::Protocol for Own<Any> {
        fn in_full(self: &Self, _: &rumormill::scenario::Scenario, _: &rumormill::scenario::document::Document) -> Result<rumormill::scenario::Scenario, rumormill::scenario::document::Misfit> { loop {} }
        fn drawn(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::run::Drawn { loop {} }
        fn run(self: &Self, _: &rumormill::scenario::Scenario, _: Option<rumormill::rng::Reseed>, _: Option<&mut dyn rumormill::sim::Onlooker>) -> rumormill::run::Summary { loop {} }
        fn trials<'a>(self: &'a Self, _: &'a rumormill::scenario::Scenario) -> Box<dyn rumormill::run::Trials + 'a> { loop {} }
        fn arguments(self: &Self) -> &str { loop {} }
    }
};
fn f473(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::workload::Verdict = &mut a0.verdict; }
fn f474(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::workload::Verdict = &mut a0.maelstrom; }
fn f475(a0: &mut rumormill::run::Summary) { let _: &mut bool = &mut a0.aborts; }
fn f476(a0: &mut rumormill::run::Summary) { let _: &mut Vec<rumormill::workload::Problem> = &mut a0.problems; }
fn f477(a0: &mut rumormill::run::Summary) { let _: &mut Vec<String> = &mut a0.stories; }
fn f478(a0: &mut rumormill::run::Summary) { let _: &mut Vec<String> = &mut a0.warnings; }
fn f479(a0: &mut rumormill::run::Summary) { let _: &mut Vec<(rumormill::figure::Figure, rumormill::figure::Metric)> = &mut a0.metrics; }
fn f480(a0: &mut rumormill::run::Summary) { let _: &mut Vec<rumormill::figure::Times> = &mut a0.times; }
fn f481(a0: &mut rumormill::run::Summary) { let _: &mut Vec<(&'static str, String)> = &mut a0.rows; }
fn f482(a0: &mut rumormill::run::Summary) { let _: &mut String = &mut a0.workload; }
fn f483(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::run::Stats = &mut a0.stats; }
fn f484(a0: &mut rumormill::run::Summary) { let _: &mut u64 = &mut a0.greetings; }
fn f485(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::sim::Counters = &mut a0.counters; }
fn f486(a0: &mut rumormill::run::Summary) { let _: &mut Vec<rumormill::sim::fault::Fault> = &mut a0.faults; }
fn f487(a0: &mut rumormill::run::Summary) { let _: &mut Vec<u64> = &mut a0.cut_by; }
fn f488(a0: &mut rumormill::run::Summary) { let _: &mut Vec<usize> = &mut a0.missed; }
fn f489(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::time::Time = &mut a0.storm_end; }
fn f490(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::time::Time = &mut a0.settled; }
fn f491(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::time::Time = &mut a0.ended; }
fn f492(a0: &mut rumormill::run::Summary) { let _: &mut rumormill::sim::Digest = &mut a0.digest; }
fn f493<Own: rumormill::run::Trials>(a0: Own) -> impl Sized { a0 }
fn f494<Own: rumormill::run::Trials>(a0: &mut Own, a1: &[rumormill::sim::deviations::Deviation]) -> rumormill::run::Judgement { <Own as rumormill::run::Trials>::judge(a0, a1) }
fn f495<Own: rumormill::run::Trials>(a0: &mut Own, a1: &[rumormill::sim::deviations::Deviation], a2: &std::ops::Range<rumormill::time::Time>) -> Vec<rumormill::sim::Decision> { <Own as rumormill::run::Trials>::decisions(a0, a1, a2) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::run::Trials for Own<Any> {
        fn judge(self: &mut Self, _: &[rumormill::sim::deviations::Deviation]) -> rumormill::run::Judgement { loop {} }
        fn decisions(self: &mut Self, _: &[rumormill::sim::deviations::Deviation], _: &std::ops::Range<rumormill::time::Time>) -> Vec<rumormill::sim::Decision> { loop {} }
    }
};
fn f496(a0: &dyn rumormill::run::Protocol, a1: &rumormill::scenario::Scenario) -> rumormill::scenario::Scenario { rumormill::run::explicit(a0, a1) }
fn f497(a0: &dyn rumormill::run::Protocol, a1: &rumormill::scenario::Scenario, a2: &[rumormill::Value]) -> bool { rumormill::run::no_disk_left(a0, a1, a2) }
fn f498<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>() -> &'static dyn rumormill::run::Protocol { rumormill::run::of::<N>() }
fn f499(a0: &dyn rumormill::run::Protocol, a1: &str, a2: &str) -> Result<rumormill::scenario::Scenario, rumormill::scenario::document::Misfit> { rumormill::run::read(a0, a1, a2) }
fn f500(a0: &dyn rumormill::run::Protocol, a1: &rumormill::scenario::Scenario, a2: Option<&mut dyn rumormill::sim::Onlooker>) -> rumormill::run::Summary { rumormill::run::run_with_stories(a0, a1, a2) }
fn f501(a0: &mut rumormill::scenario::Choice) { let _: &mut String = &mut a0.name; }
fn f502(a0: &mut rumormill::scenario::Choice) { let _: &mut rumormill::scenario::document::Raw = &mut a0.config; }
fn f503(a0: &mut rumormill::scenario::ExplicitOperation) { let _: &mut rumormill::time::Time = &mut a0.at; }
fn f504(a0: &mut rumormill::scenario::ExplicitOperation) { let _: &mut u32 = &mut a0.client; }
fn f505(a0: &mut rumormill::scenario::ExplicitOperation) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f506(a0: &mut rumormill::scenario::ExplicitOperation) { let _: &mut rumormill::scenario::document::Raw = &mut a0.request; }
const _: u32 = rumormill::scenario::FORMAT;
fn f507(a0: &mut rumormill::scenario::Scenario) { let _: &mut Option<String> = &mut a0.schema; }
fn f508(a0: &mut rumormill::scenario::Scenario) { let _: &mut u32 = &mut a0.format; }
fn f509(a0: &mut rumormill::scenario::Scenario) { let _: &mut String = &mut a0.name; }
fn f510(a0: &mut rumormill::scenario::Scenario) { let _: &mut String = &mut a0.about; }
fn f511(a0: &mut rumormill::scenario::Scenario) { let _: &mut u64 = &mut a0.seed; }
fn f512(a0: &mut rumormill::scenario::Scenario) { let _: &mut u32 = &mut a0.nodes; }
fn f513(a0: &mut rumormill::scenario::Scenario) { let _: &mut rumormill::id::NodeSet = &mut a0.absent; }
fn f514(a0: &mut rumormill::scenario::Scenario) { let _: &mut rumormill::scenario::Choice = &mut a0.protocol; }
fn f515(a0: &mut rumormill::scenario::Scenario) { let _: &mut rumormill::topology::Topology = &mut a0.topology; }
fn f516(a0: &mut rumormill::scenario::Scenario) { let _: &mut rumormill::sim::network::NetworkConfig = &mut a0.network; }
fn f517(a0: &mut rumormill::scenario::Scenario) { let _: &mut rumormill::sim::network::Profile = &mut a0.profile; }
fn f518(a0: &mut rumormill::scenario::Scenario) { let _: &mut rumormill::scenario::Choice = &mut a0.workload; }
fn f519(a0: &mut rumormill::scenario::Scenario) { let _: &mut Option<u32> = &mut a0.concurrency; }
fn f520(a0: &mut rumormill::scenario::Scenario) { let _: &mut rumormill::time::Span = &mut a0.timeout; }
fn f521(a0: &mut rumormill::scenario::Scenario) { let _: &mut Option<Vec<rumormill::scenario::ExplicitOperation>> = &mut a0.operations; }
fn f522(a0: &mut rumormill::scenario::Scenario) { let _: &mut Vec<rumormill::sim::fault::Fault> = &mut a0.faults; }
fn f523(a0: &mut rumormill::scenario::Scenario) { let _: &mut Option<rumormill::sim::fault::Nemesis> = &mut a0.nemesis; }
fn f524(a0: &mut rumormill::scenario::Scenario) { let _: &mut Vec<rumormill::sim::deviations::Deviation> = &mut a0.deviations; }
fn f525(a0: &mut rumormill::scenario::Scenario) { let _: &mut rumormill::time::Span = &mut a0.settle; }
fn f526(a0: &mut rumormill::scenario::Scenario) { let _: &mut u64 = &mut a0.max_events; }
fn f527(a0: &mut rumormill::scenario::Scenario) { let _: &mut rumormill::scenario::expect::Expect = &mut a0.expect; }
fn f528(a0: &mut rumormill::scenario::Scenario) { let _: &mut Option<String> = &mut a0.program; }
fn f529(a0: &mut rumormill::scenario::document::Misfit) { let _: &mut String = &mut a0.path; }
fn f530(a0: &mut rumormill::scenario::document::Misfit) { let _: &mut String = &mut a0.text; }
fn f531(a0: &mut rumormill::scenario::document::Misfit) { let _: &mut Vec<String> = &mut a0.allowed; }
fn f532(a0: &mut rumormill::scenario::document::Misfit) { let _: &mut String = &mut a0.place; }
fn f533(a0: usize) -> rumormill::scenario::document::Place { rumormill::scenario::document::Place::Text(a0) }
fn f534(a0: String) -> rumormill::scenario::document::Place { rumormill::scenario::document::Place::Set(a0) }
fn f535(a0: &'static str) -> rumormill::scenario::document::Place { rumormill::scenario::document::Place::Option(a0) }
fn f536(a0: &mut rumormill::scenario::document::Raw) { let _: &mut String = &mut a0.0; }
fn f537(a0: String) -> rumormill::scenario::document::Raw { rumormill::scenario::document::Raw(a0) }
fn f538<'a>(a0: &str, a1: &[&'a str]) -> Option<&'a str> { rumormill::scenario::document::nearest(a0, a1) }
fn f539(a0: &mut rumormill::scenario::expect::Bounds) { let _: &mut std::collections::BTreeMap<String, Result<rumormill::scenario::expect::Bound, rumormill::scenario::expect::ParseBoundError>> = a0; }
fn f540(a0: &mut rumormill::scenario::expect::Expect) { let _: &mut Option<rumormill::workload::Verdict> = &mut a0.verdict; }
fn f541(a0: &mut rumormill::scenario::expect::Expect) { let _: &mut rumormill::scenario::expect::Bounds = &mut a0.bounds; }
fn f542(a0: &mut rumormill::scenario::expect::Expect) { let _: &mut rumormill::scenario::expect::Bounds = &mut a0.storm; }
fn f543(a0: &mut rumormill::scenario::expect::Expect) { let _: &mut Option<String> = &mut a0.digest; }
fn f544(a0: rumormill::scenario::expect::Expect) -> rumormill::scenario::expect::Expect { rumormill::scenario::expect::Expect { ..a0 } }
fn f545(a0: &rumormill::scenario::expect::Bounds) -> impl Iterator<Item = (&str, &rumormill::scenario::expect::Bound)> { rumormill::scenario::expect::good(a0) }
fn f546(a0: rumormill::Value) -> rumormill::service::Answer { rumormill::service::Answer::Value(a0) }
fn f547() -> rumormill::service::Answer { rumormill::service::Answer::Written }
fn f548() -> rumormill::service::Answer { rumormill::service::Answer::Swapped }
fn f549(a0: u64) -> rumormill::service::Answer { rumormill::service::Answer::Timestamp(a0) }
fn f550(a0: rumormill::Value) -> rumormill::service::Ask { rumormill::service::Ask::Read { key: a0 } }
fn f551(a0: rumormill::Value, a1: rumormill::Value) -> rumormill::service::Ask { rumormill::service::Ask::Write { key: a0, value: a1 } }
fn f552(a0: rumormill::Value, a1: rumormill::Value, a2: rumormill::Value, a3: bool) -> rumormill::service::Ask { rumormill::service::Ask::Cas { key: a0, from: a1, to: a2, create: a3 } }
fn f553() -> rumormill::service::Ask { rumormill::service::Ask::Timestamp }
fn f554() -> rumormill::service::Service { rumormill::service::Service::LinKv }
fn f555() -> rumormill::service::Service { rumormill::service::Service::SeqKv }
fn f556() -> rumormill::service::Service { rumormill::service::Service::LwwKv }
fn f557() -> rumormill::service::Service { rumormill::service::Service::LinTso }
fn f558() -> rumormill::shrink::End { rumormill::shrink::End::FixedPoint }
fn f559() -> rumormill::shrink::End { rumormill::shrink::End::Stopped }
fn f560(a0: &rumormill::scenario::Scenario) -> rumormill::scenario::Scenario { rumormill::shrink::calm(a0) }
fn f561(a0: &mut rumormill::shrink::Shrinker, a1: usize, a2: impl Fn(&rumormill::scenario::Scenario) -> bool + Sync, a3: impl FnMut(&rumormill::scenario::Scenario) -> bool) -> rumormill::shrink::End { rumormill::shrink::shrink(a0, a1, a2, a3) }
fn f562() -> rumormill::sim::Cause { rumormill::sim::Cause::Loss }
fn f563(a0: usize) -> rumormill::sim::Cause { rumormill::sim::Cause::Cut(a0) }
fn f564() -> rumormill::sim::Cause { rumormill::sim::Cause::Down }
fn f565() -> rumormill::sim::Cause { rumormill::sim::Cause::CrashedWhilePaused }
fn f566() -> rumormill::sim::Cause { rumormill::sim::Cause::Absent }
fn f567() -> rumormill::sim::Cause { rumormill::sim::Cause::Unread }
fn f568() -> rumormill::sim::Cause { rumormill::sim::Cause::UnderWay }
fn f569(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.sent; }
fn f570(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.delivered; }
fn f571(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.services; }
fn f572(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.duplicated; }
fn f573(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.lost; }
fn f574(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.cut; }
fn f575(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.down; }
fn f576(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.requests_dropped; }
fn f577(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.timers; }
fn f578(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.held; }
fn f579(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.crashes; }
fn f580(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.wipes; }
fn f581(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.pauses; }
fn f582(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.restarts; }
fn f583(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.events; }
fn f584(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.invocations; }
fn f585(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.answers; }
fn f586(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.late; }
fn f587(a0: &mut rumormill::sim::Counters) { let _: &mut u64 = &mut a0.stand_ins; }
fn f588(a0: rumormill::sim::Counters) -> rumormill::sim::Counters { rumormill::sim::Counters { ..a0 } }
fn f589(a0: &mut rumormill::sim::Decision) { let _: &mut rumormill::sim::deviations::Decided = &mut a0.decided; }
fn f590(a0: &mut rumormill::sim::Decision) { let _: &mut rumormill::time::Time = &mut a0.due; }
fn f591(a0: &mut rumormill::sim::Decision) { let _: &mut bool = &mut a0.bears; }
fn f592(a0: &mut rumormill::sim::Digest) { let _: &mut u64 = &mut a0.0; }
fn f593(a0: u64) -> rumormill::sim::Digest { rumormill::sim::Digest(a0) }
fn f594<Own: rumormill::sim::Onlooker>(a0: Own) -> impl Sized { a0 }
fn f595<Own: rumormill::sim::Onlooker>(a0: &mut Own, a1: rumormill::time::Time, a2: &rumormill::sim::Record<'_>) { <Own as rumormill::sim::Onlooker>::see(a0, a1, a2) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::sim::Onlooker for Own<Any> {
        fn see(self: &mut Self, _: rumormill::time::Time, _: &rumormill::sim::Record<'_>) { loop {} }
    }
};
fn f596(a0: &mut rumormill::sim::Passage) { let _: &mut rumormill::NodeId = &mut a0.src; }
fn f597(a0: &mut rumormill::sim::Passage) { let _: &mut rumormill::NodeId = &mut a0.dst; }
fn f598(a0: &mut rumormill::sim::Passage) { let _: &mut rumormill::time::Time = &mut a0.sent; }
fn f599<'a>(a0: usize, a1: &'a rumormill::sim::deviations::Deviation) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Deviates(a0, a1) }
fn f600<'a>(a0: usize, a1: &'a rumormill::sim::fault::Fault) -> rumormill::sim::Record<'a> { rumormill::sim::Record::FaultBegins(a0, a1) }
fn f601<'a>(a0: usize, a1: &'a rumormill::sim::fault::Fault) -> rumormill::sim::Record<'a> { rumormill::sim::Record::FaultEnds(a0, a1) }
fn f602<'a>(a0: rumormill::NodeId, a1: u32) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Start(a0, a1) }
fn f603<'a>(a0: rumormill::NodeId) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Crash(a0) }
fn f604<'a>(a0: rumormill::NodeId) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Wipe(a0) }
fn f605<'a>(a0: rumormill::NodeId) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Pause(a0) }
fn f606<'a>(a0: rumormill::NodeId) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Resume(a0) }
fn f607<'a>(a0: usize, a1: rumormill::id::ClientId, a2: rumormill::NodeId, a3: &'a dyn rumormill::wire::Payload, a4: rumormill::workload::Effects) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Invoke(a0, a1, a2, a3, a4) }
fn f608<'a>(a0: usize, a1: rumormill::id::ClientId, a2: rumormill::NodeId) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Request(a0, a1, a2) }
fn f609<'a>(a0: usize, a1: rumormill::id::ClientId, a2: rumormill::NodeId) -> rumormill::sim::Record<'a> { rumormill::sim::Record::RequestDropped(a0, a1, a2) }
fn f610<'a>(a0: usize, a1: rumormill::id::ClientId, a2: rumormill::NodeId, a3: Result<&'a dyn rumormill::wire::Payload, &'a rumormill::node::Rejection>) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Response(a0, a1, a2, a3) }
fn f611<'a>(a0: usize, a1: rumormill::id::ClientId, a2: rumormill::NodeId) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Late(a0, a1, a2) }
fn f612<'a>(a0: usize, a1: rumormill::id::ClientId, a2: rumormill::NodeId) -> rumormill::sim::Record<'a> { rumormill::sim::Record::TimedOut(a0, a1, a2) }
fn f613<'a>(a0: rumormill::sim::Passage, a1: &'a dyn rumormill::wire::Payload) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Deliver(a0, a1) }
fn f614<'a>(a0: rumormill::sim::Passage, a1: rumormill::sim::Cause, a2: &'a dyn rumormill::wire::Payload) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Drop(a0, a1, a2) }
fn f615<'a>(a0: rumormill::NodeId, a1: rumormill::service::Service, a2: &'a dyn rumormill::wire::Payload) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Asks(a0, a1, a2) }
fn f616<'a>(a0: rumormill::NodeId, a1: rumormill::service::Service, a2: &'a dyn rumormill::wire::Payload) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Told(a0, a1, a2) }
fn f617<'a>(a0: rumormill::NodeId, a1: &'a dyn std::fmt::Debug) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Timer(a0, a1) }
fn f618<'a>(a0: rumormill::NodeId, a1: &'a dyn rumormill::wire::Payload) -> rumormill::sim::Record<'a> { rumormill::sim::Record::Event(a0, a1) }
fn f619<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut u64 = &mut a0.seed; }
fn f620<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut Option<rumormill::rng::Reseed> = &mut a0.reseed; }
fn f621<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut rumormill::id::Members = &mut a0.members; }
fn f622<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut <N as rumormill::node::Node>::Config = &mut a0.config; }
fn f623<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut rumormill::topology::Topology = &mut a0.topology; }
fn f624<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut rumormill::sim::network::NetworkConfig = &mut a0.network; }
fn f625<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut rumormill::sim::network::Profile = &mut a0.profile; }
fn f626<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut Vec<rumormill::sim::fault::Fault> = &mut a0.faults; }
fn f627<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut Vec<rumormill::sim::deviations::Deviation> = &mut a0.deviations; }
fn f628<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut Vec<rumormill::workload::Operation<rumormill::node::RequestOf<N>>> = &mut a0.operations; }
fn f629<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut u32 = &mut a0.workers; }
fn f630<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut rumormill::sim::WhenBusy = &mut a0.when_busy; }
fn f631<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut rumormill::workload::Memories<rumormill::node::RequestOf<N>, rumormill::node::ResponseOf<N>> = &mut a0.memory; }
fn f632<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut rumormill::time::Time = &mut a0.storm_end; }
fn f633<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut rumormill::time::Time = &mut a0.end; }
fn f634<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut rumormill::time::Span = &mut a0.timeout; }
fn f635<N: rumormill::node::Node>(a0: &mut rumormill::sim::Setup<N>) { let _: &mut u64 = &mut a0.max_events; }
fn f636<'a>(a0: &mut rumormill::sim::Several<'a>) { let _: &mut Vec<&'a mut dyn rumormill::sim::Onlooker> = &mut a0.0; }
fn f637<'a>(a0: Vec<&'a mut dyn rumormill::sim::Onlooker>) -> rumormill::sim::Several<'a> { rumormill::sim::Several(a0) }
fn f638() -> rumormill::sim::Stop { rumormill::sim::Stop::Done }
fn f639(a0: rumormill::time::Time) -> rumormill::sim::Stop { rumormill::sim::Stop::Livelock(a0) }
fn f640(a0: rumormill::time::Time) -> rumormill::sim::Stop { rumormill::sim::Stop::MaxEvents(a0) }
fn f641(a0: rumormill::wire::Stranded) -> rumormill::sim::Stop { rumormill::sim::Stop::Stranded(a0) }
fn f642() -> rumormill::sim::WhenBusy { rumormill::sim::WhenBusy::StandIn }
fn f643() -> rumormill::sim::WhenBusy { rumormill::sim::WhenBusy::NextFree }
fn f644() -> rumormill::sim::WhenBusy { rumormill::sim::WhenBusy::AnyFree }
fn f645(a0: &mut rumormill::sim::deviations::Decided) { let _: &mut rumormill::time::Time = &mut a0.at; }
fn f646(a0: &mut rumormill::sim::deviations::Decided) { let _: &mut rumormill::sim::deviations::What = &mut a0.what; }
fn f647(a0: &mut rumormill::sim::deviations::Decided) { let _: &mut u32 = &mut a0.nth; }
fn f648(a0: rumormill::sim::deviations::Sent) -> rumormill::sim::deviations::Deviation { rumormill::sim::deviations::Deviation::Lose(a0) }
fn f649(a0: rumormill::sim::deviations::Late) -> rumormill::sim::deviations::Deviation { rumormill::sim::deviations::Deviation::Delay(a0) }
fn f650(a0: rumormill::sim::deviations::Late) -> rumormill::sim::deviations::Deviation { rumormill::sim::deviations::Deviation::Duplicate(a0) }
fn f651(a0: rumormill::sim::deviations::Spell) -> rumormill::sim::deviations::Deviation { rumormill::sim::deviations::Deviation::Crash(a0) }
fn f652(a0: rumormill::sim::deviations::Spell) -> rumormill::sim::deviations::Deviation { rumormill::sim::deviations::Deviation::Wipe(a0) }
fn f653(a0: rumormill::sim::deviations::Spell) -> rumormill::sim::deviations::Deviation { rumormill::sim::deviations::Deviation::Pause(a0) }
fn f654(a0: &mut rumormill::sim::deviations::Late) { let _: &mut rumormill::NodeId = &mut a0.from; }
fn f655(a0: &mut rumormill::sim::deviations::Late) { let _: &mut rumormill::NodeId = &mut a0.to; }
fn f656(a0: &mut rumormill::sim::deviations::Late) { let _: &mut rumormill::time::Time = &mut a0.at; }
fn f657(a0: &mut rumormill::sim::deviations::Late) { let _: &mut u32 = &mut a0.nth; }
fn f658(a0: &mut rumormill::sim::deviations::Late) { let _: &mut rumormill::time::Time = &mut a0.until; }
fn f659(a0: &mut rumormill::sim::deviations::Sent) { let _: &mut rumormill::NodeId = &mut a0.from; }
fn f660(a0: &mut rumormill::sim::deviations::Sent) { let _: &mut rumormill::NodeId = &mut a0.to; }
fn f661(a0: &mut rumormill::sim::deviations::Sent) { let _: &mut rumormill::time::Time = &mut a0.at; }
fn f662(a0: &mut rumormill::sim::deviations::Sent) { let _: &mut u32 = &mut a0.nth; }
fn f663() -> rumormill::sim::deviations::Side { rumormill::sim::deviations::Side::Before }
fn f664() -> rumormill::sim::deviations::Side { rumormill::sim::deviations::Side::After }
fn f665(a0: &mut rumormill::sim::deviations::Spell) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f666(a0: &mut rumormill::sim::deviations::Spell) { let _: &mut rumormill::time::Time = &mut a0.at; }
fn f667(a0: &mut rumormill::sim::deviations::Spell) { let _: &mut rumormill::sim::deviations::When = &mut a0.when; }
fn f668(a0: &mut rumormill::sim::deviations::Spell) { let _: &mut u32 = &mut a0.nth; }
fn f669(a0: &mut rumormill::sim::deviations::Spell) { let _: &mut rumormill::time::Span = &mut a0.lasts; }
fn f670(a0: &mut rumormill::sim::deviations::What) { if let rumormill::sim::deviations::What::Message { from, to, .. } = a0 { let _: &mut rumormill::NodeId = from; let _: &mut rumormill::NodeId = to; } }
fn f671(a0: &mut rumormill::sim::deviations::What) { if let rumormill::sim::deviations::What::Input { node, input, .. } = a0 { let _: &mut rumormill::NodeId = node; let _: &mut rumormill::sim::deviations::Whence = input; } }
fn f672(a0: &mut rumormill::sim::deviations::When) { let _: &mut rumormill::sim::deviations::Side = &mut a0.side; }
fn f673(a0: &mut rumormill::sim::deviations::When) { let _: &mut rumormill::sim::deviations::Whence = &mut a0.input; }
fn f674(a0: rumormill::NodeId) -> rumormill::sim::deviations::Whence { rumormill::sim::deviations::Whence::Peer(a0) }
fn f675() -> rumormill::sim::deviations::Whence { rumormill::sim::deviations::Whence::Request }
fn f676() -> rumormill::sim::deviations::Whence { rumormill::sim::deviations::Whence::Timer }
fn f677() -> rumormill::sim::deviations::Whence { rumormill::sim::deviations::Whence::Answer }
fn f678() -> rumormill::sim::fault::DrawnPartition { rumormill::sim::fault::DrawnPartition::Halves }
fn f679() -> rumormill::sim::fault::DrawnPartition { rumormill::sim::fault::DrawnPartition::Ring }
fn f680() -> rumormill::sim::fault::DrawnPartition { rumormill::sim::fault::DrawnPartition::IsolateOne }
fn f681() -> rumormill::sim::fault::DrawnPartition { rumormill::sim::fault::DrawnPartition::MinorityThird }
fn f682() -> rumormill::sim::fault::DrawnPartition { rumormill::sim::fault::DrawnPartition::Bridge }
fn f683(a0: &mut rumormill::sim::fault::Fault) { let _: &mut rumormill::time::Time = &mut a0.at; }
fn f684(a0: &mut rumormill::sim::fault::Fault) { let _: &mut Option<rumormill::time::Span> = &mut a0.lasts; }
fn f685(a0: &mut rumormill::sim::fault::Fault) { let _: &mut rumormill::sim::fault::FaultKind = &mut a0.fault; }
fn f686(a0: rumormill::sim::fault::Partition) -> rumormill::sim::fault::FaultKind { rumormill::sim::fault::FaultKind::Partition(a0) }
fn f687(a0: &mut rumormill::sim::fault::FaultKind) { if let rumormill::sim::fault::FaultKind::Cut { from, to, .. } = a0 { let _: &mut rumormill::id::NodeSet = from; let _: &mut rumormill::id::NodeSet = to; } }
fn f688(a0: rumormill::sim::network::LinkChange) -> rumormill::sim::fault::FaultKind { rumormill::sim::fault::FaultKind::Link(a0) }
fn f689(a0: rumormill::id::NodeSet) -> rumormill::sim::fault::FaultKind { rumormill::sim::fault::FaultKind::Crash(a0) }
fn f690(a0: rumormill::id::NodeSet) -> rumormill::sim::fault::FaultKind { rumormill::sim::fault::FaultKind::Wipe(a0) }
fn f691(a0: rumormill::id::NodeSet) -> rumormill::sim::fault::FaultKind { rumormill::sim::fault::FaultKind::Pause(a0) }
fn f692(a0: rumormill::sim::fault::Skew) -> rumormill::sim::fault::FaultKind { rumormill::sim::fault::FaultKind::Skew(a0) }
fn f693(a0: rumormill::id::NodeSet) -> rumormill::sim::fault::Group { rumormill::sim::fault::Group::Nodes(a0) }
fn f694() -> rumormill::sim::fault::Group { rumormill::sim::fault::Group::Rest }
fn f695(a0: &mut rumormill::sim::fault::Nemesis) { let _: &mut Vec<rumormill::sim::fault::NemesisKind> = &mut a0.kinds; }
fn f696(a0: &mut rumormill::sim::fault::Nemesis) { let _: &mut rumormill::time::Span = &mut a0.interval; }
fn f697() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Partition }
fn f698() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Crash }
fn f699() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Wipe }
fn f700() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Pause }
fn f701() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Flaky }
fn f702() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Slow }
fn f703() -> rumormill::sim::fault::NemesisKind { rumormill::sim::fault::NemesisKind::Skew }
fn f704(a0: Vec<rumormill::sim::fault::Group>) -> rumormill::sim::fault::Partition { rumormill::sim::fault::Partition::Groups(a0) }
fn f705(a0: &mut rumormill::sim::fault::Partition) { if let rumormill::sim::fault::Partition::Ring { ring, .. } = a0 { let _: &mut rumormill::id::NodeSet = ring; } }
fn f706(a0: rumormill::sim::fault::DrawnPartition) -> rumormill::sim::fault::Partition { rumormill::sim::fault::Partition::Drawn(a0) }
fn f707(a0: &mut rumormill::sim::fault::Skew) { let _: &mut rumormill::id::NodeSet = &mut a0.nodes; }
fn f708(a0: &mut rumormill::sim::fault::Skew) { let _: &mut rumormill::time::Offset = &mut a0.offset; }
fn f709(a0: &mut rumormill::sim::fault::Skew) { let _: &mut rumormill::ratio::Rate = &mut a0.rate; }
fn f710(a0: rumormill::time::Span) -> rumormill::sim::network::Latency { rumormill::sim::network::Latency::Constant(a0) }
fn f711(a0: &mut rumormill::sim::network::Latency) { if let rumormill::sim::network::Latency::Uniform { min, max, .. } = a0 { let _: &mut rumormill::time::Span = min; let _: &mut rumormill::time::Span = max; } }
fn f712(a0: &mut rumormill::sim::network::Latency) { if let rumormill::sim::network::Latency::Exponential { mean, .. } = a0 { let _: &mut rumormill::time::Span = mean; } }
fn f713(a0: &mut rumormill::sim::network::Latency) { if let rumormill::sim::network::Latency::Lognormal { median, sigma, .. } = a0 { let _: &mut rumormill::time::Span = median; let _: &mut f64 = sigma; } }
fn f714(a0: &mut rumormill::sim::network::LinkChange) { let _: &mut Option<rumormill::id::NodeSet> = &mut a0.from; }
fn f715(a0: &mut rumormill::sim::network::LinkChange) { let _: &mut Option<rumormill::id::NodeSet> = &mut a0.to; }
fn f716(a0: &mut rumormill::sim::network::LinkChange) { let _: &mut Option<rumormill::sim::network::Latency> = &mut a0.latency; }
fn f717(a0: &mut rumormill::sim::network::LinkChange) { let _: &mut Option<rumormill::ratio::Chance> = &mut a0.loss; }
fn f718(a0: &mut rumormill::sim::network::LinkChange) { let _: &mut Option<rumormill::ratio::Chance> = &mut a0.duplicate; }
fn f719(a0: &mut rumormill::sim::network::NetworkConfig) { let _: &mut rumormill::sim::network::Latency = &mut a0.latency; }
fn f720(a0: &mut rumormill::sim::network::NetworkConfig) { let _: &mut rumormill::sim::network::Latency = &mut a0.client_latency; }
fn f721(a0: &mut rumormill::sim::network::NetworkConfig) { let _: &mut rumormill::ratio::Chance = &mut a0.loss; }
fn f722(a0: &mut rumormill::sim::network::NetworkConfig) { let _: &mut rumormill::ratio::Chance = &mut a0.duplicate; }
fn f723(a0: &mut rumormill::sim::network::NetworkConfig) { let _: &mut rumormill::sim::network::Order = &mut a0.order; }
fn f724(a0: &mut rumormill::sim::network::NetworkConfig) { let _: &mut Vec<rumormill::sim::network::LinkChange> = &mut a0.links; }
fn f725(a0: rumormill::sim::network::NetworkConfig) -> rumormill::sim::network::NetworkConfig { rumormill::sim::network::NetworkConfig { ..a0 } }
fn f726() -> rumormill::sim::network::Order { rumormill::sim::network::Order::Any }
fn f727() -> rumormill::sim::network::Order { rumormill::sim::network::Order::Fifo }
fn f728() -> rumormill::sim::network::Profile { rumormill::sim::network::Profile::Ideal }
fn f729() -> rumormill::sim::network::Profile { rumormill::sim::network::Profile::Maelstrom }
fn f730<Own: rumormill::stdio::Aside>(a0: Own) -> impl Sized { a0 }
fn f731<Own: rumormill::stdio::Aside>(a0: &Own, a1: &str) -> bool { <Own as rumormill::stdio::Aside>::knows(a0, a1) }
fn f732<Own: rumormill::stdio::Aside>(a0: &Own, a1: &str, a2: &str) -> Result<String, String> { <Own as rumormill::stdio::Aside>::answer(a0, a1, a2) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::stdio::Aside for Own<Any> {
        fn knows(self: &Self, _: &str) -> bool { loop {} }
        fn answer(self: &Self, _: &str, _: &str) -> Result<String, String> { loop {} }
    }
};
fn f733(a0: std::io::Error) -> rumormill::stdio::Failure { rumormill::stdio::Failure::Io(a0) }
fn f734(a0: std::io::Error) -> rumormill::stdio::Failure { rumormill::stdio::Failure::NoThread(a0) }
fn f735(a0: rumormill::wire::Stranded) -> rumormill::stdio::Failure { rumormill::stdio::Failure::Stranded(a0) }
const _: usize = rumormill::stdio::LONGEST_LINE;
const _: usize = rumormill::stdio::MOST_WAITING_BYTES;
const _: usize = rumormill::stdio::MOST_WAITING_LINES;
fn f736(a0: &mut rumormill::stdio::Output) { let _: &mut Vec<u8> = &mut a0.lines; }
fn f737(a0: &mut rumormill::stdio::Output) { let _: &mut Vec<String> = &mut a0.log; }
fn f738(a0: rumormill::stdio::Output) -> rumormill::stdio::Output { rumormill::stdio::Output { ..a0 } }
fn f739(a0: rumormill::stdio::Stdio, a1: Box<dyn std::io::Read + Send>, a2: &mut dyn std::io::Write, a3: &mut dyn std::io::Write) -> Result<(), rumormill::stdio::Failure> { rumormill::stdio::serve(a0, a1, a2, a3) }
fn f740<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &str) -> rumormill::strategy::Storms { rumormill::strategy::storms::<N>(a0) }
fn f741() -> rumormill::svg::Anchor { rumormill::svg::Anchor::Start }
fn f742() -> rumormill::svg::Anchor { rumormill::svg::Anchor::Middle }
fn f743() -> rumormill::svg::Anchor { rumormill::svg::Anchor::End }
const _: &str = rumormill::svg::STYLE;
const _: u32 = rumormill::svg::WIDTH;
fn f744(a0: &str) -> String { rumormill::svg::escaped(a0) }
fn f745(a0: &mut rumormill::sweep::Rate) { let _: &mut f64 = &mut a0.estimate; }
fn f746(a0: &mut rumormill::sweep::Rate) { let _: &mut f64 = &mut a0.low; }
fn f747(a0: &mut rumormill::sweep::Rate) { let _: &mut f64 = &mut a0.high; }
const _: &[(&str, &str)] = &rumormill::sweep::SOMETIMES;
fn f748(a0: &mut rumormill::sweep::SeedOutcome) { let _: &mut u64 = &mut a0.seed; }
fn f749(a0: &mut rumormill::sweep::SeedOutcome) { let _: &mut Option<String> = &mut a0.reason; }
fn f750(a0: &mut rumormill::sweep::SeedOutcome) { let _: &mut [bool; 8] = &mut a0.acted; }
fn f751(a0: &mut rumormill::sweep::SeedOutcome) { let _: &mut Option<String> = &mut a0.warning; }
fn f752(a0: &mut rumormill::sweep::SeedOutcome) { let _: &mut Vec<Option<f64>> = &mut a0.figures; }
fn f753(a0: &mut rumormill::sweep::Tally) { let _: &mut u64 = &mut a0.runs; }
fn f754(a0: &mut rumormill::sweep::Tally) { let _: &mut u64 = &mut a0.failures; }
fn f755(a0: &mut rumormill::sweep::Tally) { let _: &mut Option<(u64, String)> = &mut a0.first; }
fn f756(a0: &mut rumormill::sweep::Tally) { let _: &mut (u64, Option<String>) = &mut a0.warned; }
fn f757(a0: &mut rumormill::sweep::Tally) { let _: &mut [u64; 8] = &mut a0.acted; }
fn f758(a0: &mut rumormill::sweep::Tally) { let _: &mut Vec<Vec<f64>> = &mut a0.values; }
fn f759(a0: rumormill::sweep::Tally) -> rumormill::sweep::Tally { rumormill::sweep::Tally { ..a0 } }
fn f760(a0: &str) -> Option<&str> { rumormill::sweep::checksum::opened(a0) }
fn f761(a0: &str) -> String { rumormill::sweep::checksum::sealed(a0) }
fn f762(a0: &mut rumormill::sweep::columns::Column) { let _: &mut String = &mut a0.name; }
fn f763(a0: &mut rumormill::sweep::columns::Column) { let _: &mut rumormill::figure::Unit = &mut a0.unit; }
fn f764(a0: &mut rumormill::sweep::columns::Quantiles) { let _: &mut u64 = &mut a0.runs; }
fn f765(a0: &mut rumormill::sweep::columns::Quantiles) { let _: &mut f64 = &mut a0.p50; }
fn f766(a0: &mut rumormill::sweep::columns::Quantiles) { let _: &mut f64 = &mut a0.p95; }
fn f767(a0: &mut rumormill::sweep::columns::Quantiles) { let _: &mut f64 = &mut a0.p99; }
fn f768(a0: &mut rumormill::sweep::columns::Quantiles) { let _: &mut f64 = &mut a0.worst; }
fn f769(a0: &mut rumormill::sweep::columns::Quantiles) { let _: &mut f64 = &mut a0.mean; }
fn f770(a0: &mut rumormill::sweep::columns::Quantiles) { let _: &mut f64 = &mut a0.sd; }
fn f771(a0: &[String], a1: &rumormill::scenario::Scenario, a2: &[rumormill::figure::Figure]) -> Result<Vec<rumormill::sweep::columns::Column>, String> { rumormill::sweep::columns::columns(a0, a1, a2) }
fn f772(a0: &[rumormill::sweep::columns::Column], a1: &[Vec<f64>], a2: &str) -> String { rumormill::sweep::columns::distributions(a0, a1, a2) }
fn f773(a0: Option<rumormill::sweep::columns::Quantiles>) -> serde_json::value::Value { rumormill::sweep::columns::in_json(a0) }
fn f774(a0: &mut rumormill::sweep::compare::Change) { let _: &mut String = &mut a0.point; }
fn f775(a0: &mut rumormill::sweep::compare::Change) { let _: &mut usize = &mut a0.column; }
fn f776(a0: &mut rumormill::sweep::compare::Change) { let _: &mut rumormill::sweep::columns::Quantiles = &mut a0.before; }
fn f777(a0: &mut rumormill::sweep::compare::Change) { let _: &mut rumormill::sweep::columns::Quantiles = &mut a0.after; }
fn f778(a0: &mut rumormill::sweep::compare::Change) { let _: &mut u64 = &mut a0.better; }
fn f779(a0: &mut rumormill::sweep::compare::Change) { let _: &mut u64 = &mut a0.worse; }
fn f780(a0: &mut rumormill::sweep::compare::Change) { let _: &mut f64 = &mut a0.chance; }
fn f781(a0: &mut rumormill::sweep::compare::Comparison) { let _: &mut u64 = &mut a0.pairs; }
fn f782(a0: &mut rumormill::sweep::compare::Comparison) { let _: &mut Vec<rumormill::sweep::compare::Change> = &mut a0.changes; }
fn f783(a0: &mut rumormill::sweep::compare::Comparison) { let _: &mut Vec<(String, u64, u64)> = &mut a0.broken; }
fn f784(a0: &mut rumormill::sweep::compare::Comparison) { let _: &mut u64 = &mut a0.mended; }
fn f785(a0: rumormill::sweep::compare::Comparison) -> rumormill::sweep::compare::Comparison { rumormill::sweep::compare::Comparison { ..a0 } }
fn f786(a0: u64, a1: u64) -> f64 { rumormill::sweep::compare::sign_test(a0, a1) }
const _: &str = rumormill::sweep::findings::COST;
const _: u32 = rumormill::sweep::findings::FORMAT;
fn f787<'a>(a0: &mut rumormill::sweep::findings::Findings<'a>) { let _: &mut &'a rumormill::scenario::Scenario = &mut a0.scenario; }
fn f788<'a>(a0: &mut rumormill::sweep::findings::Findings<'a>) { let _: &mut &'a rumormill::sweep::manifest::Manifest = &mut a0.manifest; }
fn f789<'a>(a0: &mut rumormill::sweep::findings::Findings<'a>) { let _: &mut &'a [rumormill::sweep::vary::Point] = &mut a0.points; }
fn f790<'a>(a0: &mut rumormill::sweep::findings::Findings<'a>) { let _: &mut &'a rumormill::sweep::survey::Survey = &mut a0.survey; }
fn f791<'a>(a0: &mut rumormill::sweep::findings::Findings<'a>) { let _: &mut Option<rumormill::sweep::findings::Kept> = &mut a0.kept; }
fn f792<'a>(a0: &mut rumormill::sweep::findings::Findings<'a>) { let _: &mut Option<rumormill::time::Span> = &mut a0.within; }
fn f793<'a>(a0: &mut rumormill::sweep::findings::Findings<'a>) { let _: &mut String = &mut a0.command; }
fn f794(a0: &mut rumormill::sweep::findings::Kept) { if let rumormill::sweep::findings::Kept::Saved { path, replay, .. } = a0 { let _: &mut String = path; let _: &mut String = replay; } }
fn f795(a0: &mut rumormill::sweep::findings::Kept) { if let rumormill::sweep::findings::Kept::Unsaved { why, .. } = a0 { let _: &mut String = why; } }
const _: &str = rumormill::sweep::findings::LATENCY;
const _: &[&str] = &rumormill::sweep::folder::FILES;
fn f796(a0: &mut rumormill::sweep::folder::Folder) { let _: &mut u64 = &mut a0.runs; }
fn f797(a0: &mut rumormill::sweep::folder::Folder) { let _: &mut u64 = &mut a0.cut_off; }
fn f798(a0: &mut rumormill::sweep::folder::Folder) { let _: &mut u64 = &mut a0.behind; }
fn f799(a0: &mut rumormill::sweep::folder::FolderError) { if let rumormill::sweep::folder::FolderError::Io { what, error, .. } = a0 { let _: &mut String = what; let _: &mut std::io::Error = error; } }
fn f800(a0: &mut rumormill::sweep::folder::FolderError) { if let rumormill::sweep::folder::FolderError::Differs { path, differences, .. } = a0 { let _: &mut String = path; let _: &mut Vec<String> = differences; } }
fn f801(a0: String) -> rumormill::sweep::folder::FolderError { rumormill::sweep::folder::FolderError::Busy(a0) }
fn f802(a0: String) -> rumormill::sweep::folder::FolderError { rumormill::sweep::folder::FolderError::Unnamed(a0) }
fn f803(a0: rumormill::scenario::document::Misfit) -> rumormill::sweep::folder::FolderError { rumormill::sweep::folder::FolderError::Manifest(a0) }
fn f804(a0: String, a1: rumormill::sweep::vary::VaryError) -> rumormill::sweep::folder::FolderError { rumormill::sweep::folder::FolderError::Grid(a0, a1) }
fn f805(a0: &mut rumormill::sweep::folder::FolderError) { if let rumormill::sweep::folder::FolderError::Damaged { path, line, run, .. } = a0 { let _: &mut String = path; let _: &mut u64 = line; let _: &mut String = run; } }
fn f806() -> rumormill::sweep::folder::Found { rumormill::sweep::folder::Found::Complete }
fn f807(a0: rumormill::sweep::folder::Folder) -> rumormill::sweep::folder::Found { rumormill::sweep::folder::Found::Open(a0) }
fn f808<Own: rumormill::sweep::folder::Line>(a0: Own) -> impl Sized + Sized { a0 }
fn f809<Own: rumormill::sweep::folder::Line>(a0: &str, a1: u64, a2: &rumormill::sweep::vary::Point) -> Option<Own> { <Own as rumormill::sweep::folder::Line>::read(a0, a1, a2) }
fn f810<'own, Own: rumormill::sweep::folder::Line>(a0: &'own Own) -> &'own str { <Own as rumormill::sweep::folder::Line>::line(a0) }
fn f811<Own: rumormill::sweep::folder::Line>(a0: &Own) -> u64 { <Own as rumormill::sweep::folder::Line>::seed(a0) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::sweep::folder::Line for Own<Any> {
        fn read(_: &str, _: u64, _: &rumormill::sweep::vary::Point) -> Option<Self> { loop {} }
        fn line(self: &Self) -> &str { loop {} }
        fn seed(self: &Self) -> u64 { loop {} }
    }
};
const _: &str = rumormill::sweep::folder::MANIFEST;
const _: &str = rumormill::sweep::folder::RUNS;
fn f812<L: rumormill::sweep::folder::Line>(a0: &std::path::Path, a1: &rumormill::sweep::manifest::Manifest, a2: &[rumormill::sweep::vary::Point], a3: impl FnMut(usize, &L)) -> Result<(), rumormill::sweep::folder::FolderError> { rumormill::sweep::folder::look::<L>(a0, a1, a2, a3) }
fn f813(a0: &std::path::Path) -> Result<Option<rumormill::sweep::manifest::Manifest>, rumormill::sweep::folder::FolderError> { rumormill::sweep::folder::manifest(a0) }
fn f814(a0: &rumormill::sweep::manifest::Manifest, a1: &[rumormill::sweep::vary::Point]) -> impl Iterator<Item = (usize, u64)> { rumormill::sweep::folder::order(a0, a1) }
fn f815<L: rumormill::sweep::folder::Line>(a0: &std::path::Path, a1: &rumormill::sweep::manifest::Manifest, a2: &[rumormill::sweep::vary::Point], a3: impl FnMut(usize, &L)) -> Result<(), rumormill::sweep::folder::FolderError> { rumormill::sweep::folder::read_all::<L>(a0, a1, a2, a3) }
const _: u32 = rumormill::sweep::manifest::FORMAT;
fn f816(a0: &mut rumormill::sweep::manifest::Manifest) { let _: &mut u32 = &mut a0.format; }
fn f817(a0: &mut rumormill::sweep::manifest::Manifest) { let _: &mut String = &mut a0.version; }
fn f818(a0: &mut rumormill::sweep::manifest::Manifest) { let _: &mut String = &mut a0.id; }
fn f819(a0: &mut rumormill::sweep::manifest::Manifest) { let _: &mut std::ops::Range<u64> = &mut a0.seeds; }
fn f820(a0: &mut rumormill::sweep::manifest::Manifest) { let _: &mut Vec<rumormill::sweep::vary::Vary> = &mut a0.vary; }
fn f821(a0: &mut rumormill::sweep::manifest::Manifest) { let _: &mut Option<rumormill::sweep::shard::Shard> = &mut a0.shard; }
fn f822(a0: &mut rumormill::sweep::manifest::Manifest) { let _: &mut Option<rumormill::scenario::document::Raw> = &mut a0.explore; }
fn f823(a0: &mut rumormill::sweep::manifest::Manifest) { let _: &mut rumormill::scenario::document::Raw = &mut a0.scenario; }
fn f824(a0: &rumormill::scenario::Scenario) -> String { rumormill::sweep::manifest::id(a0) }
fn f825(a0: &std::ops::Range<u64>) -> String { rumormill::sweep::manifest::told(a0) }
fn f826(a0: rumormill::sweep::folder::FolderError) -> rumormill::sweep::merge::MergeError { rumormill::sweep::merge::MergeError::Folder(a0) }
fn f827(a0: String) -> rumormill::sweep::merge::MergeError { rumormill::sweep::merge::MergeError::NoSweep(a0) }
fn f828(a0: &mut rumormill::sweep::merge::MergeError) { if let rumormill::sweep::merge::MergeError::Foreign { one, other, differences, .. } = a0 { let _: &mut String = one; let _: &mut String = other; let _: &mut Vec<String> = differences; } }
fn f829(a0: &mut rumormill::sweep::merge::MergeError) { if let rumormill::sweep::merge::MergeError::Overlap { one, other, seeds, .. } = a0 { let _: &mut String = one; let _: &mut String = other; let _: &mut String = seeds; } }
fn f830(a0: &mut rumormill::sweep::merge::MergeError) { if let rumormill::sweep::merge::MergeError::Missing { missing, todo, .. } = a0 { let _: &mut Vec<String> = missing; let _: &mut String = todo; } }
fn f831() -> rumormill::sweep::merge::Merged { rumormill::sweep::merge::Merged::Whole }
fn f832(a0: u64) -> rumormill::sweep::merge::Merged { rumormill::sweep::merge::Merged::Stopped(a0) }
fn f833<L: rumormill::sweep::folder::Line>(a0: &rumormill::sweep::manifest::Manifest, a1: &[rumormill::sweep::merge::Part], a2: &[rumormill::sweep::vary::Point], a3: &std::path::Path, a4: &std::sync::atomic::AtomicBool, a5: impl FnMut(usize, &L)) -> Result<rumormill::sweep::merge::Merged, rumormill::sweep::folder::FolderError> { rumormill::sweep::merge::merge::<L>(a0, a1, a2, a3, a4, a5) }
fn f834(a0: &[std::path::PathBuf]) -> Result<(rumormill::sweep::manifest::Manifest, Vec<rumormill::sweep::merge::Part>), rumormill::sweep::merge::MergeError> { rumormill::sweep::merge::whole(a0) }
fn f835(a0: &mut rumormill::sweep::run_line::RunLine) { let _: &mut u64 = &mut a0.seed; }
fn f836(a0: &mut rumormill::sweep::run_line::RunLine) { let _: &mut String = &mut a0.line; }
fn f837(a0: &mut rumormill::sweep::run_line::RunLine) { let _: &mut Option<String> = &mut a0.fingerprint; }
fn f838(a0: &mut rumormill::sweep::run_line::RunLine) { let _: &mut Option<String> = &mut a0.reason; }
fn f839(a0: &mut rumormill::sweep::run_line::RunLine) { let _: &mut String = &mut a0.digest; }
fn f840(a0: &mut rumormill::sweep::run_line::RunLine) { let _: &mut indexmap::map::IndexMap<String, Option<f64>, rumormill::hash::BuildWordHasher> = &mut a0.figures; }
fn f841(a0: String) -> rumormill::sweep::shard::ShardError { rumormill::sweep::shard::ShardError::Shape(a0) }
fn f842(a0: &mut rumormill::sweep::shard::ShardError) { if let rumormill::sweep::shard::ShardError::Range { number, count, .. } = a0 { let _: &mut u64 = number; let _: &mut u64 = count; } }
fn f843(a0: &mut rumormill::sweep::survey::First) { let _: &mut usize = &mut a0.point; }
fn f844(a0: &mut rumormill::sweep::survey::First) { let _: &mut u64 = &mut a0.seed; }
fn f845(a0: &mut rumormill::sweep::survey::First) { let _: &mut String = &mut a0.fingerprint; }
fn f846(a0: &mut rumormill::sweep::survey::First) { let _: &mut String = &mut a0.reason; }
fn f847(a0: &mut rumormill::sweep::survey::First) { let _: &mut String = &mut a0.digest; }
fn f848(a0: &mut rumormill::sweep::survey::Kind) { let _: &mut u64 = &mut a0.count; }
fn f849(a0: &mut rumormill::sweep::survey::Kind) { let _: &mut usize = &mut a0.point; }
fn f850(a0: &mut rumormill::sweep::survey::Kind) { let _: &mut u64 = &mut a0.seed; }
fn f851(a0: &mut rumormill::sweep::survey::Row) { let _: &mut u64 = &mut a0.runs; }
fn f852(a0: &mut rumormill::sweep::survey::Row) { let _: &mut u64 = &mut a0.failures; }
fn f853(a0: &mut rumormill::sweep::survey::Row) { let _: &mut Vec<Vec<f64>> = &mut a0.values; }
fn f854(a0: rumormill::sweep::survey::Row) -> rumormill::sweep::survey::Row { rumormill::sweep::survey::Row { ..a0 } }
fn f855(a0: &mut rumormill::sweep::survey::Survey) { let _: &mut Vec<rumormill::sweep::columns::Column> = &mut a0.columns; }
fn f856(a0: &mut rumormill::sweep::survey::Survey) { let _: &mut Vec<rumormill::sweep::columns::Column> = &mut a0.more; }
fn f857(a0: &mut rumormill::sweep::survey::Survey) { let _: &mut Vec<rumormill::sweep::survey::Row> = &mut a0.points; }
fn f858(a0: &mut rumormill::sweep::survey::Survey) { let _: &mut std::collections::BTreeMap<String, rumormill::sweep::survey::Kind> = &mut a0.kinds; }
fn f859(a0: &mut rumormill::sweep::survey::Survey) { let _: &mut Option<rumormill::sweep::survey::First> = &mut a0.first; }
fn f860(a0: &mut rumormill::sweep::survey::Survey) { let _: &mut u64 = &mut a0.warned; }
fn f861(a0: &mut rumormill::sweep::survey::Survey) { let _: &mut Option<String> = &mut a0.lacking; }
fn f862<T: Send, E: Send>(a0: std::ops::Range<u64>, a1: usize, a2: &std::sync::atomic::AtomicBool, a3: impl Fn(u64) -> Result<T, E> + Sync, a4: impl FnMut(T) -> Result<(), E>) -> Result<(), E> { rumormill::sweep::sweep::<T, E>(a0, a1, a2, a3, a4) }
fn f863(a0: &mut rumormill::sweep::table::Table) { let _: &mut Vec<(String, usize)> = &mut a0.groups; }
fn f864(a0: &mut rumormill::sweep::table::Table) { let _: &mut usize = &mut a0.keys; }
fn f865(a0: &mut rumormill::sweep::table::Table) { let _: &mut Vec<String> = &mut a0.head; }
fn f866(a0: &mut rumormill::sweep::table::Table) { let _: &mut Vec<Vec<rumormill::sweep::table::Cell>> = &mut a0.rows; }
fn f867(a0: rumormill::sweep::table::Table) -> rumormill::sweep::table::Table { rumormill::sweep::table::Table { ..a0 } }
const _: usize = rumormill::sweep::vary::MOST_POINTS;
fn f868(a0: &mut rumormill::sweep::vary::Point) { let _: &mut Vec<(String, rumormill::scenario::document::Raw)> = &mut a0.0; }
fn f869(a0: Vec<(String, rumormill::scenario::document::Raw)>) -> rumormill::sweep::vary::Point { rumormill::sweep::vary::Point(a0) }
fn f870(a0: &mut rumormill::sweep::vary::Vary) { let _: &mut String = &mut a0.key; }
fn f871(a0: &mut rumormill::sweep::vary::Vary) { let _: &mut Vec<rumormill::scenario::document::Raw> = &mut a0.values; }
fn f872() -> rumormill::sweep::vary::VaryError { rumormill::sweep::vary::VaryError::Shape }
fn f873() -> rumormill::sweep::vary::VaryError { rumormill::sweep::vary::VaryError::Seed }
fn f874(a0: String) -> rumormill::sweep::vary::VaryError { rumormill::sweep::vary::VaryError::Range(a0) }
fn f875(a0: String) -> rumormill::sweep::vary::VaryError { rumormill::sweep::vary::VaryError::Empty(a0) }
fn f876(a0: String) -> rumormill::sweep::vary::VaryError { rumormill::sweep::vary::VaryError::Twice(a0) }
fn f877() -> rumormill::sweep::vary::VaryError { rumormill::sweep::vary::VaryError::Many }
fn f878(a0: String) -> rumormill::sweep::vary::VaryError { rumormill::sweep::vary::VaryError::KeyTwice(a0) }
fn f879(a0: &[rumormill::sweep::vary::Vary]) -> Result<Vec<rumormill::sweep::vary::Point>, rumormill::sweep::vary::VaryError> { rumormill::sweep::vary::grid(a0) }
fn f880(a0: &rumormill::scenario::document::Raw) -> String { rumormill::sweep::vary::shown(a0) }
const _: usize = rumormill::text::WIDTH;
fn f881(a0: u64, a1: &str) -> String { rumormill::text::counted(a0, a1) }
fn f882(a0: &str, a1: usize) -> std::borrow::Cow<'_, str> { rumormill::text::cut_short(a0, a1) }
fn f883(a0: u64) -> String { rumormill::text::grouped(a0) }
fn f884(a0: f64) -> String { rumormill::text::plus_minus(a0) }
fn f885(a0: &str) -> String { rumormill::text::printable(a0) }
fn f886(a0: &str) -> String { rumormill::text::shell_word(a0) }
fn f887(a0: &str, a1: usize) -> String { rumormill::text::wrapped(a0, a1) }
fn f888(a0: String) -> rumormill::time::ParseSpanError { rumormill::time::ParseSpanError::NoLength(a0) }
fn f889(a0: String) -> rumormill::time::ParseSpanError { rumormill::time::ParseSpanError::TooLong(a0) }
fn f890() -> rumormill::topology::Topology { rumormill::topology::Topology::Line }
fn f891() -> rumormill::topology::Topology { rumormill::topology::Topology::Grid }
fn f892() -> rumormill::topology::Topology { rumormill::topology::Topology::Tree }
fn f893() -> rumormill::topology::Topology { rumormill::topology::Topology::Tree2 }
fn f894() -> rumormill::topology::Topology { rumormill::topology::Topology::Tree3 }
fn f895() -> rumormill::topology::Topology { rumormill::topology::Topology::Tree4 }
fn f896() -> rumormill::topology::Topology { rumormill::topology::Topology::Total }
fn f897(a0: rumormill::NodeId, a1: u32, a2: u32) -> Vec<rumormill::NodeId> { rumormill::topology::tree(a0, a1, a2) }
const _: usize = rumormill::value::DEEPEST;
const _: u64 = rumormill::value::FINGERPRINTS;
const _: usize = rumormill::value::LONGEST;
fn f898(a0: String) -> rumormill::value::ValueError { rumormill::value::ValueError::NotJson(a0) }
fn f899() -> rumormill::value::ValueError { rumormill::value::ValueError::TooDeep }
fn f900() -> rumormill::value::ValueError { rumormill::value::ValueError::TooLong }
fn f901<T: std::hash::Hash + ?Sized>(a0: &T, a1: &rumormill::Value) -> bool { rumormill::value::mentions::<T>(a0, a1) }
fn f902() -> rumormill::watch::export::Format { rumormill::watch::export::Format::Csv }
fn f903() -> rumormill::watch::export::Format { rumormill::watch::export::Format::Mermaid }
fn f904() -> rumormill::watch::export::Format { rumormill::watch::export::Format::Perfetto }
fn f905(a0: &mut rumormill::watch::export::Part) { let _: &mut rumormill::watch::transcript::Window = &mut a0.window; }
fn f906(a0: &mut rumormill::watch::export::Part) { let _: &mut Option<rumormill::Value> = &mut a0.value; }
fn f907(a0: std::io::Error) -> rumormill::watch::export::Unwritten { rumormill::watch::export::Unwritten::Io(a0) }
fn f908(a0: usize) -> rumormill::watch::export::Unwritten { rumormill::watch::export::Unwritten::TooMuch(a0) }
fn f909(a0: &mut rumormill::watch::kept::Header) { let _: &mut String = &mut a0.version; }
fn f910(a0: &mut rumormill::watch::kept::Header) { let _: &mut String = &mut a0.scenario; }
fn f911(a0: &mut rumormill::watch::kept::Header) { let _: &mut u64 = &mut a0.seed; }
fn f912(a0: &mut rumormill::watch::kept::Header) { let _: &mut u32 = &mut a0.nodes; }
fn f913(a0: &mut rumormill::watch::kept::Header) { let _: &mut rumormill::id::NodeSet = &mut a0.absent; }
fn f914(a0: &mut rumormill::watch::kept::Header) { let _: &mut Option<rumormill::topology::Topology> = &mut a0.topology; }
fn f915(a0: &mut rumormill::watch::kept::Header) { let _: &mut String = &mut a0.protocol; }
fn f916(a0: &mut rumormill::watch::kept::Kept) { let _: &mut rumormill::watch::kept::Header = &mut a0.header; }
fn f917(a0: &mut rumormill::watch::kept::Kept) { let _: &mut Option<String> = &mut a0.result; }
fn f918(a0: std::io::Error) -> rumormill::watch::kept::Unreadable { rumormill::watch::kept::Unreadable::Io(a0) }
fn f919() -> rumormill::watch::kept::Unreadable { rumormill::watch::kept::Unreadable::NoTrace }
fn f920(a0: u64) -> rumormill::watch::kept::Unreadable { rumormill::watch::kept::Unreadable::Format(a0) }
fn f921(a0: u64, a1: String) -> rumormill::watch::kept::Unreadable { rumormill::watch::kept::Unreadable::Line(a0, a1) }
fn f922(a0: &str) -> Result<rumormill::watch::kept::Header, rumormill::watch::kept::Unreadable> { rumormill::watch::kept::header(a0) }
fn f923(a0: &str) -> bool { rumormill::watch::kept::is_trace(a0) }
fn f924(a0: impl std::io::BufRead, a1: &mut dyn rumormill::sim::Onlooker) -> Result<rumormill::watch::kept::Kept, rumormill::watch::kept::Unreadable> { rumormill::watch::kept::tell(a0, a1) }
fn f925() -> rumormill::watch::recording::How { rumormill::watch::recording::How::New }
fn f926() -> rumormill::watch::recording::How { rumormill::watch::recording::How::Repair }
fn f927() -> rumormill::watch::recording::How { rumormill::watch::recording::How::Known }
fn f928() -> rumormill::watch::recording::Life { rumormill::watch::recording::Life::Starts }
fn f929() -> rumormill::watch::recording::Life { rumormill::watch::recording::Life::Crashes }
fn f930() -> rumormill::watch::recording::Life { rumormill::watch::recording::Life::IsWiped }
fn f931() -> rumormill::watch::recording::Life { rumormill::watch::recording::Life::Pauses }
fn f932() -> rumormill::watch::recording::Life { rumormill::watch::recording::Life::Resumes }
fn f933(a0: &mut rumormill::watch::recording::Message) { let _: &mut rumormill::sim::Passage = &mut a0.passage; }
fn f934(a0: &mut rumormill::watch::recording::Message) { let _: &mut rumormill::time::Time = &mut a0.at; }
fn f935(a0: &mut rumormill::watch::recording::Message) { let _: &mut u16 = &mut a0.kind; }
fn f936(a0: &mut rumormill::watch::recording::Message) { let _: &mut Option<rumormill::sim::Cause> = &mut a0.dropped; }
fn f937(a0: &mut rumormill::watch::recording::News) { let _: &mut rumormill::time::Time = &mut a0.at; }
fn f938(a0: &mut rumormill::watch::recording::News) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f939(a0: &mut rumormill::watch::recording::News) { let _: &mut u32 = &mut a0.value; }
fn f940(a0: &mut rumormill::watch::recording::News) { let _: &mut rumormill::watch::recording::How = &mut a0.how; }
fn f941(a0: &mut rumormill::watch::recording::News) { let _: &mut Option<u32> = &mut a0.message; }
fn f942(a0: &mut rumormill::watch::recording::Operation) { let _: &mut rumormill::time::Time = &mut a0.asked; }
fn f943(a0: &mut rumormill::watch::recording::Operation) { let _: &mut rumormill::id::ClientId = &mut a0.client; }
fn f944(a0: &mut rumormill::watch::recording::Operation) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f945(a0: &mut rumormill::watch::recording::Operation) { let _: &mut u16 = &mut a0.function; }
fn f946(a0: &mut rumormill::watch::recording::Operation) { let _: &mut rumormill::workload::Effects = &mut a0.effects; }
fn f947(a0: &mut rumormill::watch::recording::Operation) { let _: &mut Option<u32> = &mut a0.value; }
fn f948(a0: &mut rumormill::watch::recording::Operation) { let _: &mut Option<rumormill::time::Time> = &mut a0.ended; }
fn f949(a0: &mut rumormill::watch::recording::Operation) { let _: &mut rumormill::watch::recording::Outcome = &mut a0.outcome; }
fn f950(a0: &mut rumormill::watch::recording::Operation) { let _: &mut u32 = &mut a0.lacks; }
fn f951(a0: &mut rumormill::watch::recording::Operation) { let _: &mut Box<str> = &mut a0.request; }
fn f952(a0: &mut rumormill::watch::recording::Operation) { let _: &mut Box<str> = &mut a0.answer; }
fn f953() -> rumormill::watch::recording::Outcome { rumormill::watch::recording::Outcome::Open }
fn f954() -> rumormill::watch::recording::Outcome { rumormill::watch::recording::Outcome::Ok }
fn f955() -> rumormill::watch::recording::Outcome { rumormill::watch::recording::Outcome::Fail }
fn f956() -> rumormill::watch::recording::Outcome { rumormill::watch::recording::Outcome::Info }
fn f957(a0: &mut rumormill::watch::recording::Recording) { let _: &mut Vec<rumormill::watch::recording::Message> = &mut a0.messages; }
fn f958(a0: &mut rumormill::watch::recording::Recording) { let _: &mut Vec<rumormill::watch::recording::News> = &mut a0.news; }
fn f959(a0: &mut rumormill::watch::recording::Recording) { let _: &mut Vec<(u32, u32)> = &mut a0.missed; }
fn f960(a0: &mut rumormill::watch::recording::Recording) { let _: &mut Vec<(rumormill::time::Time, rumormill::NodeId, rumormill::watch::recording::Life)> = &mut a0.lives; }
fn f961(a0: &mut rumormill::watch::recording::Recording) { let _: &mut Vec<(rumormill::time::Time, rumormill::NodeId, u16)> = &mut a0.firings; }
fn f962(a0: &mut rumormill::watch::recording::Recording) { let _: &mut Vec<rumormill::watch::recording::Operation> = &mut a0.operations; }
fn f963(a0: &mut rumormill::watch::recording::Recording) { let _: &mut Vec<(rumormill::time::Time, rumormill::sim::deviations::Deviation)> = &mut a0.deviations; }
fn f964(a0: &mut rumormill::watch::recording::Recording) { let _: &mut std::collections::BTreeMap<usize, rumormill::watch::recording::Spell> = &mut a0.faults; }
fn f965(a0: &mut rumormill::watch::recording::Recording) { let _: &mut rumormill::watch::recording::Names = &mut a0.kinds; }
fn f966(a0: &mut rumormill::watch::recording::Recording) { let _: &mut rumormill::watch::recording::Names = &mut a0.timers; }
fn f967(a0: &mut rumormill::watch::recording::Recording) { let _: &mut rumormill::watch::recording::Names = &mut a0.functions; }
fn f968(a0: &mut rumormill::watch::recording::Recording) { let _: &mut Vec<String> = &mut a0.values; }
fn f969(a0: &mut rumormill::watch::recording::Recording) { let _: &mut rumormill::watch::recording::Texts = &mut a0.bodies; }
fn f970(a0: &mut rumormill::watch::recording::Recording) { let _: &mut rumormill::time::Time = &mut a0.ended; }
fn f971(a0: rumormill::watch::recording::Recording) -> rumormill::watch::recording::Recording { rumormill::watch::recording::Recording { ..a0 } }
fn f972(a0: &mut rumormill::watch::recording::Spell) { let _: &mut rumormill::time::Time = &mut a0.from; }
fn f973(a0: &mut rumormill::watch::recording::Spell) { let _: &mut Option<rumormill::time::Time> = &mut a0.until; }
fn f974(a0: &mut rumormill::watch::recording::Spell) { let _: &mut rumormill::sim::fault::Fault = &mut a0.fault; }
fn f975(a0: &mut rumormill::watch::recording::Texts) { let _: &mut usize = &mut a0.first; }
fn f976(a0: &mut rumormill::watch::recording::Texts) { let _: &mut usize = &mut a0.count; }
fn f977(a0: &mut rumormill::watch::recording::Texts) { let _: &mut String = &mut a0.lines; }
fn f978(a0: rumormill::watch::recording::Texts) -> rumormill::watch::recording::Texts { rumormill::watch::recording::Texts { ..a0 } }
fn f979(a0: &str) -> String { rumormill::watch::recording::label(a0) }
fn f980(a0: &mut rumormill::watch::recording::spread::Course) { let _: &mut Option<rumormill::time::Time> = &mut a0.asked; }
fn f981(a0: &mut rumormill::watch::recording::spread::Course) { let _: &mut Option<rumormill::time::Time> = &mut a0.acknowledged; }
fn f982(a0: &mut rumormill::watch::recording::spread::Course) { let _: &mut Vec<(rumormill::time::Time, u32)> = &mut a0.holders; }
fn f983(a0: &mut rumormill::watch::recording::spread::Course) { let _: &mut Option<rumormill::time::Span> = &mut a0.to_all; }
fn f984(a0: &mut rumormill::watch::recording::spread::Course) { let _: &mut bool = &mut a0.is_forgiven; }
fn f985(a0: rumormill::watch::recording::spread::Course) -> rumormill::watch::recording::spread::Course { rumormill::watch::recording::spread::Course { ..a0 } }
fn f986(a0: &mut rumormill::watch::recording::spread::Spread) { let _: &mut Vec<rumormill::watch::recording::spread::Course> = &mut a0.values; }
fn f987(a0: &mut rumormill::watch::recording::spread::Spread) { let _: &mut rumormill::time::Span = &mut a0.patience; }
fn f988(a0: &mut rumormill::watch::recording::spread::Spread) { let _: &mut Vec<(rumormill::time::Time, u64)> = &mut a0.missing; }
fn f989(a0: &mut rumormill::watch::recording::spread::Spread) { let _: &mut Vec<rumormill::watch::recording::spread::Stale> = &mut a0.stale; }
fn f990(a0: rumormill::watch::recording::spread::Spread) -> rumormill::watch::recording::spread::Spread { rumormill::watch::recording::spread::Spread { ..a0 } }
fn f991(a0: &mut rumormill::watch::recording::spread::Stale) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f992(a0: &mut rumormill::watch::recording::spread::Stale) { let _: &mut rumormill::time::Time = &mut a0.from; }
fn f993(a0: &mut rumormill::watch::recording::spread::Stale) { let _: &mut rumormill::time::Time = &mut a0.until; }
fn f994<N: Copy + Default>(a0: &[(rumormill::time::Time, N)], a1: rumormill::time::Time) -> N { rumormill::watch::recording::spread::at_instant::<N>(a0, a1) }
const _: u32 = rumormill::watch::trace::FORMAT;
fn f995<'a>(a0: &mut rumormill::watch::trace::Header<'a>) { let _: &mut u32 = &mut a0.trace; }
fn f996<'a>(a0: &mut rumormill::watch::trace::Header<'a>) { let _: &mut &'a str = &mut a0.version; }
fn f997<'a>(a0: &mut rumormill::watch::trace::Header<'a>) { let _: &mut &'a str = &mut a0.scenario; }
fn f998<'a>(a0: &mut rumormill::watch::trace::Header<'a>) { let _: &mut u64 = &mut a0.seed; }
fn f999<'a>(a0: &mut rumormill::watch::trace::Header<'a>) { let _: &mut u32 = &mut a0.nodes; }
fn f1000<'a>(a0: &mut rumormill::watch::trace::Header<'a>) { let _: &mut &'a rumormill::id::NodeSet = &mut a0.absent; }
fn f1001<'a>(a0: &mut rumormill::watch::trace::Header<'a>) { let _: &mut rumormill::topology::Topology = &mut a0.topology; }
fn f1002<'a>(a0: &mut rumormill::watch::trace::Header<'a>) { let _: &mut &'a str = &mut a0.protocol; }
const _: &str = rumormill::watch::trace::RESULT;
fn f1003(a0: rumormill::sim::Cause) -> &'static str { rumormill::watch::trace::word(a0) }
fn f1004(a0: &mut rumormill::watch::transcript::Window) { let _: &mut rumormill::time::Time = &mut a0.from; }
fn f1005(a0: &mut rumormill::watch::transcript::Window) { let _: &mut rumormill::time::Time = &mut a0.until; }
fn f1006(a0: &mut rumormill::watch::transcript::Window) { let _: &mut Option<rumormill::NodeId> = &mut a0.node; }
fn f1007(a0: &mut rumormill::why::Curve) { let _: &mut Vec<rumormill::why::Point> = &mut a0.points; }
fn f1008(a0: &mut rumormill::why::Curve) { let _: &mut rumormill::why::Decided = &mut a0.decided; }
fn f1009() -> rumormill::why::Decided { rumormill::why::Decided::FromTheStart }
fn f1010(a0: rumormill::why::Point, a1: rumormill::why::Point) -> rumormill::why::Decided { rumormill::why::Decided::At(a0, a1) }
fn f1011(a0: rumormill::why::Point, a1: rumormill::why::Point) -> rumormill::why::Decided { rumormill::why::Decided::Between(a0, a1) }
fn f1012(a0: rumormill::why::Point, a1: rumormill::why::Point) -> rumormill::why::Decided { rumormill::why::Decided::Gradually(a0, a1) }
fn f1013(a0: &mut rumormill::why::Effort) { let _: &mut u32 = &mut a0.samples; }
fn f1014(a0: &mut rumormill::why::Effort) { let _: &mut u32 = &mut a0.grid; }
fn f1015(a0: &mut rumormill::why::Effort) { let _: &mut usize = &mut a0.jobs; }
fn f1016() -> rumormill::why::Fate { rumormill::why::Fate::Same }
fn f1017() -> rumormill::why::Fate { rumormill::why::Fate::Other }
fn f1018() -> rumormill::why::Fate { rumormill::why::Fate::Passes }
fn f1019(a0: &mut rumormill::why::Point) { let _: &mut rumormill::time::Time = &mut a0.from; }
fn f1020(a0: &mut rumormill::why::Point) { let _: &mut u32 = &mut a0.same; }
fn f1021(a0: &mut rumormill::why::Point) { let _: &mut u32 = &mut a0.other; }
fn f1022(a0: &mut rumormill::why::Point) { let _: &mut u32 = &mut a0.samples; }
fn f1023(a0: u64, a1: &rumormill::why::Instants, a2: rumormill::why::Effort, a3: &std::sync::atomic::AtomicBool, a4: impl Fn(rumormill::rng::Reseed) -> rumormill::why::Fate + Sync, a5: impl FnMut(&rumormill::why::Point)) -> Option<rumormill::why::Curve> { rumormill::why::why(a0, a1, a2, a3, a4, a5) }
fn f1024(a0: &'static [&'static str]) -> rumormill::wire::DecodeError { rumormill::wire::DecodeError::Unknown(a0) }
fn f1025(a0: String) -> rumormill::wire::DecodeError { rumormill::wire::DecodeError::Malformed(a0) }
fn f1026<'a>(a0: &mut rumormill::wire::Envelope<'a>) { let _: &mut &'a str = &mut a0.src; }
fn f1027<'a>(a0: &mut rumormill::wire::Envelope<'a>) { let _: &mut &'a str = &mut a0.dest; }
fn f1028<'a>(a0: &mut rumormill::wire::Envelope<'a>) { let _: &mut Option<u64> = &mut a0.in_reply_to; }
fn f1029<'a>(a0: &mut rumormill::wire::Envelope<'a>) { let _: &mut u64 = &mut a0.msg_id; }
fn f1030<'a>(a0: &mut rumormill::wire::Line<'a>) { let _: &mut std::borrow::Cow<'a, str> = &mut a0.src; }
fn f1031<'a>(a0: &mut rumormill::wire::Line<'a>) { let _: &mut std::borrow::Cow<'a, str> = &mut a0.dest; }
fn f1032<'a>(a0: &mut rumormill::wire::Line<'a>) { let _: &mut &'a str = &mut a0.body; }
fn f1033<'a>(a0: &mut rumormill::wire::Line<'a>) { let _: &mut Result<std::borrow::Cow<'a, str>, &'static str> = &mut a0.tag; }
fn f1034<'a>(a0: &mut rumormill::wire::Line<'a>) { let _: &mut Option<u64> = &mut a0.msg_id; }
fn f1035<'a>(a0: &mut rumormill::wire::Line<'a>) { let _: &mut bool = &mut a0.is_reply; }
fn f1036<'a>(a0: &mut rumormill::wire::Line<'a>) { let _: &mut Option<u64> = &mut a0.in_reply_to; }
fn f1037<Own: rumormill::wire::Payload>(a0: Own) -> impl Sized + std::fmt::Debug { a0 }
fn f1038<Own: rumormill::wire::Payload>(a0: &Own) -> String { <Own as rumormill::wire::Payload>::body(a0) }
fn f1039<Own: rumormill::wire::Payload>(a0: &Own, a1: &mut Vec<u8>) { <Own as rumormill::wire::Payload>::write(a0, a1) }
fn f1040<Own: rumormill::wire::Payload>(a0: &Own, a1: &rumormill::Value) -> bool { <Own as rumormill::wire::Payload>::mentions(a0, a1) }
fn f1041<Own: rumormill::wire::Payload>(a0: &Own) -> u64 { <Own as rumormill::wire::Payload>::hashed(a0) }
fn f1042<T: rumormill::node::Data>(a0: &T) -> Result<String, rumormill::wire::Stranded> { rumormill::wire::crossed::<T>(a0) }
fn f1043<T: serde::de::DeserializeOwned>(a0: &str, a1: &str) -> Result<T, rumormill::wire::DecodeError> { rumormill::wire::decode::<T>(a0, a1) }
fn f1044(a0: &impl serde::ser::Serialize) -> Result<String, serde_json::error::Error> { rumormill::wire::encoded(a0) }
fn f1045(a0: &mut Vec<u8>, a1: rumormill::wire::Envelope<'_>, a2: &str) { rumormill::wire::write_line(a0, a1, a2) }
fn f1046() -> rumormill::workload::Effects { rumormill::workload::Effects::Reads }
fn f1047() -> rumormill::workload::Effects { rumormill::workload::Effects::Changes }
fn f1048<Q, A>(a0: &mut rumormill::workload::Entry<Q, A>) { let _: &mut rumormill::id::ClientId = &mut a0.client; }
fn f1049<Q, A>(a0: &mut rumormill::workload::Entry<Q, A>) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f1050<Q, A>(a0: &mut rumormill::workload::Entry<Q, A>) { let _: &mut Q = &mut a0.request; }
fn f1051<Q, A>(a0: &mut rumormill::workload::Entry<Q, A>) { let _: &mut rumormill::workload::Phase = &mut a0.phase; }
fn f1052<Q, A>(a0: &mut rumormill::workload::Entry<Q, A>) { let _: &mut rumormill::workload::Stamp = &mut a0.invoked; }
fn f1053<Q, A>(a0: &mut rumormill::workload::Entry<Q, A>) { let _: &mut rumormill::workload::Stamp = &mut a0.completed; }
fn f1054<Q, A>(a0: &mut rumormill::workload::Entry<Q, A>) { let _: &mut rumormill::workload::Outcome<A> = &mut a0.outcome; }
fn f1055<W>(a0: &mut rumormill::workload::EntryOf<W>) where W: rumormill::node::Interface, W: rumormill::node::Interface { let _: &mut rumormill::workload::Entry<<W as rumormill::node::Interface>::Request, <W as rumormill::node::Interface>::Response> = a0; }
fn f1056<'a>(a0: &mut rumormill::workload::Facts<'a>) { let _: &mut &'a rumormill::id::Members = &mut a0.members; }
fn f1057<'a>(a0: &mut rumormill::workload::Facts<'a>) { let _: &mut &'a [(rumormill::NodeId, rumormill::time::Time)] = &mut a0.wipes; }
fn f1058<'a>(a0: &mut rumormill::workload::Facts<'a>) { let _: &mut &'a [(rumormill::NodeId, rumormill::time::Time)] = &mut a0.crashes; }
fn f1059<'a>(a0: &mut rumormill::workload::Facts<'a>) { let _: &mut Option<rumormill::time::Span> = &mut a0.grace; }
fn f1060<Q, A>(a0: A) -> rumormill::workload::Heard<Q, A> { rumormill::workload::Heard::Ends(a0) }
fn f1061<Q, A>(a0: Q) -> rumormill::workload::Heard<Q, A> { rumormill::workload::Heard::AsksOn(a0) }
fn f1062<F>(a0: &mut rumormill::workload::Judged<F>) { let _: &mut rumormill::workload::Verdict = &mut a0.strict; }
fn f1063<F>(a0: &mut rumormill::workload::Judged<F>) { let _: &mut rumormill::workload::Verdict = &mut a0.maelstrom; }
fn f1064<F>(a0: &mut rumormill::workload::Judged<F>) { let _: &mut Vec<rumormill::workload::Problem> = &mut a0.problems; }
fn f1065<F>(a0: &mut rumormill::workload::Judged<F>) { let _: &mut F = &mut a0.figures; }
fn f1066<F>(a0: &mut rumormill::workload::Judged<F>) { let _: &mut Vec<(&'static str, rumormill::figure::Metric)> = &mut a0.metrics; }
fn f1067<F>(a0: &mut rumormill::workload::Judged<F>) { let _: &mut Vec<rumormill::figure::Times> = &mut a0.times; }
fn f1068<F>(a0: &mut rumormill::workload::Judged<F>) { let _: &mut Vec<(&'static str, String)> = &mut a0.rows; }
fn f1069<Q, A>(a0: &mut rumormill::workload::Memories<Q, A>) { let _: &mut fn() -> Option<Box<dyn rumormill::workload::Memory<Q, A>>> = a0; }
fn f1070<Q, A, Own: rumormill::workload::Memory<Q, A>>(a0: Own) -> impl Sized + std::fmt::Debug { a0 }
fn f1071<Q, A, Own: rumormill::workload::Memory<Q, A>>(a0: &mut Own, a1: rumormill::id::ClientId, a2: Q, a3: rumormill::workload::Phase) -> Q { <Own as rumormill::workload::Memory<Q, A>>::complete(a0, a1, a2, a3) }
fn f1072<Q, A, Own: rumormill::workload::Memory<Q, A>>(a0: &mut Own, a1: rumormill::id::ClientId, a2: &Q, a3: A) -> rumormill::workload::Heard<Q, A> { <Own as rumormill::workload::Memory<Q, A>>::hear(a0, a1, a2, a3) }
fn f1073<Q, A, Own: rumormill::workload::Memory<Q, A>>(a0: &mut Own, a1: rumormill::id::ClientId, a2: rumormill::id::ClientId) { <Own as rumormill::workload::Memory<Q, A>>::stand_in(a0, a1, a2) }
fn f1074<Q, A, Own: rumormill::workload::Memory<Q, A>>(a0: &mut Own, a1: rumormill::id::ClientId, a2: rumormill::time::Time) -> Option<rumormill::time::Span> { <Own as rumormill::workload::Memory<Q, A>>::look_again(a0, a1, a2) }
const _: () = {
    struct Own<Q, A>(std::marker::PhantomData<fn(Q, A)>);
    impl<Q: 'static, A: 'static> std::fmt::Debug for Own<Q, A> {
        fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { loop {} }
    }
    impl<Q: 'static, A: 'static> rumormill::workload::Memory<Q, A> for Own<Q, A> {
        fn complete(self: &mut Self, _: rumormill::id::ClientId, _: Q, _: rumormill::workload::Phase) -> Q { loop {} }
        fn hear(self: &mut Self, _: rumormill::id::ClientId, _: &Q, _: A) -> rumormill::workload::Heard<Q, A> { loop {} }
        fn stand_in(self: &mut Self, _: rumormill::id::ClientId, _: rumormill::id::ClientId) { loop {} }
        fn look_again(self: &mut Self, _: rumormill::id::ClientId, _: rumormill::time::Time) -> Option<rumormill::time::Span> { loop {} }
    }
};
fn f1075<Q>(a0: &mut rumormill::workload::Operation<Q>) { let _: &mut rumormill::time::Time = &mut a0.at; }
fn f1076<Q>(a0: &mut rumormill::workload::Operation<Q>) { let _: &mut rumormill::id::ClientId = &mut a0.client; }
fn f1077<Q>(a0: &mut rumormill::workload::Operation<Q>) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f1078<Q>(a0: &mut rumormill::workload::Operation<Q>) { let _: &mut Q = &mut a0.request; }
fn f1079<Q>(a0: &mut rumormill::workload::Operation<Q>) { let _: &mut rumormill::workload::Effects = &mut a0.effect; }
fn f1080<Q>(a0: &mut rumormill::workload::Operation<Q>) { let _: &mut rumormill::workload::Phase = &mut a0.phase; }
fn f1081<A>() -> rumormill::workload::Outcome<A> { rumormill::workload::Outcome::Open }
fn f1082<A>(a0: A) -> rumormill::workload::Outcome<A> { rumormill::workload::Outcome::Ok(a0) }
fn f1083<A>(a0: rumormill::workload::Reason) -> rumormill::workload::Outcome<A> { rumormill::workload::Outcome::Fail(a0) }
fn f1084<A>(a0: rumormill::workload::Reason) -> rumormill::workload::Outcome<A> { rumormill::workload::Outcome::Info(a0) }
fn f1085() -> rumormill::workload::Phase { rumormill::workload::Phase::Storm }
fn f1086() -> rumormill::workload::Phase { rumormill::workload::Phase::Final }
fn f1087(a0: &mut rumormill::workload::Problem) { let _: &mut std::borrow::Cow<'static, str> = &mut a0.kind; }
fn f1088(a0: &mut rumormill::workload::Problem) { let _: &mut String = &mut a0.text; }
fn f1089(a0: &mut rumormill::workload::Problem) { let _: &mut Option<rumormill::Value> = &mut a0.value; }
fn f1090() -> rumormill::workload::Reason { rumormill::workload::Reason::TimedOut }
fn f1091(a0: rumormill::node::Rejection) -> rumormill::workload::Reason { rumormill::workload::Reason::Rejected(a0) }
fn f1092() -> rumormill::workload::Reason { rumormill::workload::Reason::NoAnswer }
fn f1093(a0: &mut rumormill::workload::Stamp) { let _: &mut u64 = &mut a0.index; }
fn f1094(a0: &mut rumormill::workload::Stamp) { let _: &mut rumormill::time::Time = &mut a0.at; }
fn f1095() -> rumormill::workload::Trouble { rumormill::workload::Trouble::Partition }
fn f1096() -> rumormill::workload::Trouble { rumormill::workload::Trouble::Crash }
fn f1097() -> rumormill::workload::Trouble { rumormill::workload::Trouble::Wipe }
fn f1098() -> rumormill::workload::Trouble { rumormill::workload::Trouble::Pause }
fn f1099() -> rumormill::workload::Trouble { rumormill::workload::Trouble::Flaky }
fn f1100() -> rumormill::workload::Trouble { rumormill::workload::Trouble::Slow }
fn f1101() -> rumormill::workload::Trouble { rumormill::workload::Trouble::Skew }
fn f1102() -> rumormill::workload::Verdict { rumormill::workload::Verdict::Pass }
fn f1103() -> rumormill::workload::Verdict { rumormill::workload::Verdict::Unknown }
fn f1104() -> rumormill::workload::Verdict { rumormill::workload::Verdict::Fail }
fn f1105<E, Own: rumormill::workload::Witness<E>>(a0: Own) -> impl Sized { a0 }
fn f1106<E, Own: rumormill::workload::Witness<E>>(a0: &mut Own, a1: rumormill::time::Time, a2: rumormill::NodeId, a3: &E) { <Own as rumormill::workload::Witness<E>>::see(a0, a1, a2, a3) }
fn f1107<E, Own: rumormill::workload::Witness<E>>(a0: &mut Own, a1: rumormill::time::Time, a2: rumormill::NodeId) { <Own as rumormill::workload::Witness<E>>::rise(a0, a1, a2) }
const _: () = {
    struct Own<E>(std::marker::PhantomData<fn(E)>);
    impl<E: 'static> rumormill::workload::Witness<E> for Own<E> {
        fn see(self: &mut Self, _: rumormill::time::Time, _: rumormill::NodeId, _: &E) { loop {} }
    }
};
const _: () = {
    struct Own<E>(std::marker::PhantomData<fn(E)>);
    impl<E: 'static> rumormill::workload::Witness<E> for Own<E> {
        fn see(self: &mut Self, _: rumormill::time::Time, _: rumormill::NodeId, _: &E) { loop {} }
        fn rise(self: &mut Self, _: rumormill::time::Time, _: rumormill::NodeId) { loop {} }
    }
};
fn f1108<Own: rumormill::workload::Workload>(a0: Own) -> impl Sized + rumormill::node::Interface { a0 }
fn f1109<Own: rumormill::workload::Workload>() -> &'static str { <Own as rumormill::workload::Workload>::NAME }
fn f1110<Own: rumormill::workload::Workload>() -> &'static str { <Own as rumormill::workload::Workload>::ABOUT }
fn f1111<Own: rumormill::workload::Workload>() -> &'static [rumormill::figure::Figure] { <Own as rumormill::workload::Workload>::METRICS }
fn f1112<Own: rumormill::workload::Workload>() -> &'static [rumormill::workload::Trouble] { <Own as rumormill::workload::Workload>::SURVIVES }
fn f1113<Own: rumormill::workload::Workload>() -> u64 { <Own as rumormill::workload::Workload>::GREETINGS }
fn f1114<Own: rumormill::workload::Workload>(a0: <Own as rumormill::workload::Workload>::Config) -> impl AsRef<rumormill::workload::load::Load> + Clone + std::fmt::Debug + Default + serde::ser::Serialize + serde::de::DeserializeOwned + schemars::JsonSchema { a0 }
fn f1115<Own: rumormill::workload::Workload>(a0: <Own as rumormill::workload::Workload>::Witness) -> impl rumormill::workload::Witness<<Own as rumormill::node::Interface>::Event> { a0 }
fn f1116<Own: rumormill::workload::Workload>(a0: <Own as rumormill::workload::Workload>::Figures) -> impl serde::ser::Serialize + std::fmt::Debug { a0 }
fn f1117<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::workload::Workload>::Config) -> rumormill::time::Span { <Own as rumormill::workload::Workload>::time_limit(a0) }
fn f1118<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::workload::Workload>::Config) -> f64 { <Own as rumormill::workload::Workload>::expected(a0) }
fn f1119<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::workload::Workload>::Config) -> Option<(&'static str, String)> { <Own as rumormill::workload::Workload>::problem(a0) }
fn f1120<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::workload::Workload>::Config, a1: &rumormill::id::Members, a2: u32, a3: rumormill::rng::Key) -> Vec<rumormill::workload::Operation<<Own as rumormill::node::Interface>::Request>> { <Own as rumormill::workload::Workload>::draw(a0, a1, a2, a3) }
fn f1121<Own: rumormill::workload::Workload>() -> Option<<Own as rumormill::node::Interface>::Request> { <Own as rumormill::workload::Workload>::final_request() }
fn f1122<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::node::Interface>::Request) -> bool { <Own as rumormill::workload::Workload>::is_read(a0) }
fn f1123<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::node::Interface>::Request, a1: &<Own as rumormill::node::Interface>::Response) -> bool { <Own as rumormill::workload::Workload>::answers(a0, a1) }
fn f1124<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::node::Interface>::Request) -> &'static str { <Own as rumormill::workload::Workload>::function(a0) }
fn f1125<Own: rumormill::workload::Workload>() -> Option<Box<dyn rumormill::workload::Memory<<Own as rumormill::node::Interface>::Request, <Own as rumormill::node::Interface>::Response>>> { <Own as rumormill::workload::Workload>::memory() }
fn f1126<Own: rumormill::workload::Workload>(a0: &rumormill::id::Members) -> <Own as rumormill::workload::Workload>::Witness { <Own as rumormill::workload::Workload>::witness(a0) }
fn f1127<Own: rumormill::workload::Workload>(a0: &[rumormill::workload::EntryOf<Own>], a1: &<Own as rumormill::workload::Workload>::Witness, a2: &rumormill::workload::Facts<'_>) -> rumormill::workload::Judged<<Own as rumormill::workload::Workload>::Figures> { <Own as rumormill::workload::Workload>::judge(a0, a1, a2) }
fn f1128<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::workload::Workload>::Config, a1: &[rumormill::workload::EntryOf<Own>], a2: &<Own as rumormill::workload::Workload>::Witness, a3: &rumormill::workload::Facts<'_>) -> rumormill::workload::Judged<<Own as rumormill::workload::Workload>::Figures> { <Own as rumormill::workload::Workload>::judge_by(a0, a1, a2, a3) }
fn f1129<Own: rumormill::workload::Workload>(a0: &<Own as rumormill::workload::Workload>::Config, a1: &[rumormill::workload::EntryOf<Own>], a2: &<Own as rumormill::workload::Workload>::Witness, a3: &rumormill::workload::Facts<'_>) -> rumormill::workload::Verdict { <Own as rumormill::workload::Workload>::verdict(a0, a1, a2, a3) }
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
        type Config = Config;
        type Witness = Witness;
        type Figures = Figures;
        fn draw(_: &<Self as rumormill::workload::Workload>::Config, _: &rumormill::id::Members, _: u32, _: rumormill::rng::Key) -> Vec<rumormill::workload::Operation<<Self as rumormill::node::Interface>::Request>> { loop {} }
        fn final_request() -> Option<<Self as rumormill::node::Interface>::Request> { loop {} }
        fn is_read(_: &<Self as rumormill::node::Interface>::Request) -> bool { loop {} }
        fn answers(_: &<Self as rumormill::node::Interface>::Request, _: &<Self as rumormill::node::Interface>::Response) -> bool { loop {} }
        fn function(_: &<Self as rumormill::node::Interface>::Request) -> &'static str { loop {} }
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
        fn memory() -> Option<Box<dyn rumormill::workload::Memory<<Self as rumormill::node::Interface>::Request, <Self as rumormill::node::Interface>::Response>>> { loop {} }
        fn witness(_: &rumormill::id::Members) -> <Self as rumormill::workload::Workload>::Witness { loop {} }
        fn judge(_: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>) -> rumormill::workload::Judged<<Self as rumormill::workload::Workload>::Figures> { loop {} }
        fn judge_by(_: &<Self as rumormill::workload::Workload>::Config, _: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>) -> rumormill::workload::Judged<<Self as rumormill::workload::Workload>::Figures> { loop {} }
        fn verdict(_: &<Self as rumormill::workload::Workload>::Config, _: &[rumormill::workload::EntryOf<Self>], _: &<Self as rumormill::workload::Workload>::Witness, _: &rumormill::workload::Facts<'_>) -> rumormill::workload::Verdict { loop {} }
    }
};
fn f1130() -> rumormill::workload::broadcast::Broadcast { rumormill::workload::broadcast::Broadcast }
fn f1131(a0: rumormill::Value, a1: u32) -> rumormill::workload::broadcast::Event { rumormill::workload::broadcast::Event::Delivered { value: a0, hops: a1 } }
fn f1132(a0: rumormill::Value) -> rumormill::workload::broadcast::Event { rumormill::workload::broadcast::Event::Repaired { value: a0 } }
fn f1133(a0: rumormill::Value) -> rumormill::workload::broadcast::Event { rumormill::workload::broadcast::Event::Redundant { value: a0 } }
fn f1134(a0: rumormill::Value) -> rumormill::workload::broadcast::Request { rumormill::workload::broadcast::Request::Broadcast { message: a0 } }
fn f1135() -> rumormill::workload::broadcast::Request { rumormill::workload::broadcast::Request::Read }
fn f1136() -> rumormill::workload::broadcast::Request { rumormill::workload::broadcast::Request::GossipStats }
fn f1137() -> rumormill::workload::broadcast::Response { rumormill::workload::broadcast::Response::BroadcastOk }
fn f1138(a0: rumormill::value::ValueList) -> rumormill::workload::broadcast::Response { rumormill::workload::broadcast::Response::ReadOk { messages: a0 } }
fn f1139(a0: u64, a1: u64, a2: rumormill::ratio::Quotient, a3: u64) -> rumormill::workload::broadcast::Response { rumormill::workload::broadcast::Response::GossipStatsOk { broadcasts_received: a0, gossip_messages_sent: a1, messages_per_op: a2, unique_messages: a3 } }
fn f1140() -> rumormill::workload::counter::Any { rumormill::workload::counter::Any }
fn f1141<Own: rumormill::workload::counter::Deltas>(a0: Own) -> impl Sized + Clone + Copy + std::fmt::Debug + PartialEq + Eq + 'static { a0 }
fn f1142<Own: rumormill::workload::counter::Deltas>() -> &'static str { <Own as rumormill::workload::counter::Deltas>::NAME }
fn f1143<Own: rumormill::workload::counter::Deltas>() -> &'static str { <Own as rumormill::workload::counter::Deltas>::ABOUT }
fn f1144<Own: rumormill::workload::counter::Deltas>(a0: i64) -> bool { <Own as rumormill::workload::counter::Deltas>::allow(a0) }
fn f1145<Own: rumormill::workload::counter::Deltas>(a0: i64) -> Option<String> { <Own as rumormill::workload::counter::Deltas>::refusal(a0) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> Clone for Own<Any> {
        fn clone(&self) -> Self { loop {} }
    }
    impl<Any: 'static> Copy for Own<Any> {
    }
    impl<Any: 'static> std::fmt::Debug for Own<Any> {
        fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { loop {} }
    }
    impl<Any: 'static> PartialEq for Own<Any> {
        fn eq(&self, _: &Self) -> bool { loop {} }
    }
    impl<Any: 'static> Eq for Own<Any> {
    }
    impl<Any: 'static> rumormill::workload::counter::Deltas for Own<Any> {
        const NAME: &'static str = panic!();
        const ABOUT: &'static str = panic!();
        fn allow(_: i64) -> bool { loop {} }
    }
};
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> Clone for Own<Any> {
        fn clone(&self) -> Self { loop {} }
    }
    impl<Any: 'static> Copy for Own<Any> {
    }
    impl<Any: 'static> std::fmt::Debug for Own<Any> {
        fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { loop {} }
    }
    impl<Any: 'static> PartialEq for Own<Any> {
        fn eq(&self, _: &Self) -> bool { loop {} }
    }
    impl<Any: 'static> Eq for Own<Any> {
    }
    impl<Any: 'static> rumormill::workload::counter::Deltas for Own<Any> {
        const NAME: &'static str = panic!();
        const ABOUT: &'static str = panic!();
        fn allow(_: i64) -> bool { loop {} }
        fn refusal(_: i64) -> Option<String> { loop {} }
    }
};
fn f1146(a0: rumormill::workload::counter::Slot, a1: i64, a2: u64) -> rumormill::workload::counter::Event { rumormill::workload::counter::Event::Added { slot: a0, delta: a1, extent: a2 } }
fn f1147(a0: rumormill::workload::counter::Slot, a1: u64) -> rumormill::workload::counter::Event { rumormill::workload::counter::Event::Learned { slot: a0, extent: a1 } }
fn f1148(a0: &mut rumormill::workload::counter::GCounter) { let _: &mut rumormill::workload::counter::Counter<rumormill::workload::counter::Growing> = a0; }
fn f1149() -> rumormill::workload::counter::Growing { rumormill::workload::counter::Growing }
fn f1150(a0: &mut rumormill::workload::counter::PnCounter) { let _: &mut rumormill::workload::counter::Counter<rumormill::workload::counter::Any> = a0; }
fn f1151(a0: i64) -> rumormill::workload::counter::Request { rumormill::workload::counter::Request::Add { delta: a0 } }
fn f1152() -> rumormill::workload::counter::Request { rumormill::workload::counter::Request::Read }
fn f1153() -> rumormill::workload::counter::Response { rumormill::workload::counter::Response::AddOk }
fn f1154(a0: i64) -> rumormill::workload::counter::Response { rumormill::workload::counter::Response::ReadOk { value: a0 } }
fn f1155(a0: &mut rumormill::workload::counter::Slot) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f1156(a0: &mut rumormill::workload::counter::Slot) { let _: &mut u64 = &mut a0.nonce; }
fn f1157(a0: i128) -> i64 { rumormill::workload::counter::sums::clamp(a0) }
fn f1158(a0: &mut rumormill::workload::deliveries::Deliveries) { let _: &mut u64 = &mut a0.redundant; }
fn f1159(a0: &mut rumormill::workload::deliveries::Deliveries) { let _: &mut u64 = &mut a0.repaired; }
fn f1160(a0: &mut rumormill::workload::deliveries::Deliveries) { let _: &mut Vec<u64> = &mut a0.hops; }
const _: &[u32] = &rumormill::workload::deliveries::SHARES;
fn f1161() -> rumormill::workload::echo::Echo { rumormill::workload::echo::Echo }
fn f1162(a0: rumormill::Value) -> rumormill::workload::echo::Request { rumormill::workload::echo::Request::Echo { echo: a0 } }
fn f1163(a0: rumormill::Value) -> rumormill::workload::echo::Response { rumormill::workload::echo::Response::EchoOk { echo: a0 } }
fn f1164() -> rumormill::workload::g_set::GSet { rumormill::workload::g_set::GSet }
fn f1165(a0: rumormill::Value) -> rumormill::workload::g_set::Request { rumormill::workload::g_set::Request::Add { element: a0 } }
fn f1166() -> rumormill::workload::g_set::Request { rumormill::workload::g_set::Request::Read }
fn f1167() -> rumormill::workload::g_set::Response { rumormill::workload::g_set::Response::AddOk }
fn f1168(a0: rumormill::value::ValueList) -> rumormill::workload::g_set::Response { rumormill::workload::g_set::Response::ReadOk { value: a0 } }
fn f1169(a0: &mut rumormill::workload::kafka::Entries) { let _: &mut Vec<(i64, rumormill::Value)> = a0; }
fn f1170() -> rumormill::workload::kafka::Kafka { rumormill::workload::kafka::Kafka }
fn f1171(a0: &mut rumormill::workload::kafka::Offsets) { let _: &mut std::collections::BTreeMap<String, i64> = a0; }
fn f1172(a0: String, a1: rumormill::Value) -> rumormill::workload::kafka::Request { rumormill::workload::kafka::Request::Send { key: a0, msg: a1 } }
fn f1173(a0: rumormill::workload::kafka::Offsets) -> rumormill::workload::kafka::Request { rumormill::workload::kafka::Request::Poll { offsets: a0 } }
fn f1174(a0: rumormill::workload::kafka::Offsets) -> rumormill::workload::kafka::Request { rumormill::workload::kafka::Request::CommitOffsets { offsets: a0 } }
fn f1175(a0: Vec<String>) -> rumormill::workload::kafka::Request { rumormill::workload::kafka::Request::ListCommittedOffsets { keys: a0 } }
fn f1176(a0: i64) -> rumormill::workload::kafka::Response { rumormill::workload::kafka::Response::SendOk { offset: a0 } }
fn f1177(a0: std::collections::BTreeMap<String, rumormill::workload::kafka::Entries>) -> rumormill::workload::kafka::Response { rumormill::workload::kafka::Response::PollOk { msgs: a0 } }
fn f1178() -> rumormill::workload::kafka::Response { rumormill::workload::kafka::Response::CommitOffsetsOk }
fn f1179(a0: rumormill::workload::kafka::Offsets) -> rumormill::workload::kafka::Response { rumormill::workload::kafka::Response::ListCommittedOffsetsOk { offsets: a0 } }
fn f1180() -> rumormill::workload::lin_kv::LinKv { rumormill::workload::lin_kv::LinKv }
fn f1181(a0: rumormill::Value) -> rumormill::workload::lin_kv::Request { rumormill::workload::lin_kv::Request::Read { key: a0 } }
fn f1182(a0: rumormill::Value, a1: rumormill::Value) -> rumormill::workload::lin_kv::Request { rumormill::workload::lin_kv::Request::Write { key: a0, value: a1 } }
fn f1183(a0: rumormill::Value, a1: rumormill::Value, a2: rumormill::Value) -> rumormill::workload::lin_kv::Request { rumormill::workload::lin_kv::Request::Cas { key: a0, from: a1, to: a2 } }
fn f1184(a0: rumormill::Value) -> rumormill::workload::lin_kv::Response { rumormill::workload::lin_kv::Response::ReadOk { value: a0 } }
fn f1185() -> rumormill::workload::lin_kv::Response { rumormill::workload::lin_kv::Response::WriteOk }
fn f1186() -> rumormill::workload::lin_kv::Response { rumormill::workload::lin_kv::Response::CasOk }
fn f1187(a0: &mut rumormill::workload::load::Load) { let _: &mut f64 = &mut a0.rate; }
fn f1188(a0: &mut rumormill::workload::load::Load) { let _: &mut rumormill::time::Span = &mut a0.time_limit; }
fn f1189(a0: &mut rumormill::workload::load::Load) { let _: &mut rumormill::workload::load::Turns = &mut a0.workers; }
fn f1190(a0: rumormill::workload::load::Load) -> rumormill::workload::load::Load { rumormill::workload::load::Load { ..a0 } }
fn f1191() -> rumormill::workload::load::Turns { rumormill::workload::load::Turns::InTurn }
fn f1192() -> rumormill::workload::load::Turns { rumormill::workload::load::Turns::Rotating }
fn f1193() -> rumormill::workload::load::Turns { rumormill::workload::load::Turns::Random }
fn f1194<'a>(a0: &mut rumormill::workload::set_full::Add<'a>) { let _: &mut &'a rumormill::Value = &mut a0.value; }
fn f1195<'a>(a0: &mut rumormill::workload::set_full::Add<'a>) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f1196<'a>(a0: &mut rumormill::workload::set_full::Add<'a>) { let _: &mut rumormill::workload::Stamp = &mut a0.invoked; }
fn f1197<'a>(a0: &mut rumormill::workload::set_full::Add<'a>) { let _: &mut Option<rumormill::workload::Stamp> = &mut a0.acknowledged; }
fn f1198(a0: &mut rumormill::workload::set_full::FirstTwo) { let _: &mut (rumormill::NodeId, rumormill::time::Time) = &mut a0.first; }
fn f1199(a0: &mut rumormill::workload::set_full::FirstTwo) { let _: &mut Option<rumormill::time::Time> = &mut a0.second; }
fn f1200<'a>(a0: &mut rumormill::workload::set_full::Read<'a>) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f1201<'a>(a0: &mut rumormill::workload::set_full::Read<'a>) { let _: &mut rumormill::workload::Phase = &mut a0.phase; }
fn f1202<'a>(a0: &mut rumormill::workload::set_full::Read<'a>) { let _: &mut rumormill::workload::Stamp = &mut a0.invoked; }
fn f1203<'a>(a0: &mut rumormill::workload::set_full::Read<'a>) { let _: &mut rumormill::workload::Stamp = &mut a0.completed; }
fn f1204<'a>(a0: &mut rumormill::workload::set_full::Read<'a>) { let _: &mut &'a rumormill::value::ValueList = &mut a0.values; }
fn f1205(a0: &mut rumormill::workload::set_full::SetFull) { let _: &mut u64 = &mut a0.attempts; }
fn f1206(a0: &mut rumormill::workload::set_full::SetFull) { let _: &mut u64 = &mut a0.acknowledged; }
fn f1207(a0: &mut rumormill::workload::set_full::SetFull) { let _: &mut Vec<(rumormill::Value, u64)> = &mut a0.stable; }
fn f1208(a0: &mut rumormill::workload::set_full::SetFull) { let _: &mut Vec<rumormill::workload::set_full::Stale> = &mut a0.worst_stale; }
fn f1209(a0: &mut rumormill::workload::set_full::SetFull) { let _: &mut Vec<(rumormill::Value, u64)> = &mut a0.lost; }
fn f1210(a0: &mut rumormill::workload::set_full::SetFull) { let _: &mut Vec<rumormill::Value> = &mut a0.never_read; }
fn f1211(a0: &mut rumormill::workload::set_full::SetFull) { let _: &mut Vec<(rumormill::Value, u64)> = &mut a0.duplicated; }
fn f1212(a0: rumormill::workload::set_full::SetFull) -> rumormill::workload::set_full::SetFull { rumormill::workload::set_full::SetFull { ..a0 } }
fn f1213(a0: &mut rumormill::workload::set_full::Stale) { let _: &mut rumormill::Value = &mut a0.value; }
fn f1214(a0: &mut rumormill::workload::set_full::Stale) { let _: &mut u64 = &mut a0.latency; }
fn f1215(a0: &mut rumormill::workload::set_full::Stale) { let _: &mut rumormill::workload::Stamp = &mut a0.known; }
fn f1216(a0: &mut rumormill::workload::set_full::Stale) { let _: &mut rumormill::workload::Stamp = &mut a0.last_absent; }
fn f1217(a0: &mut rumormill::workload::set_full::Strict) { let _: &mut Vec<(rumormill::Value, Vec<rumormill::NodeId>)> = &mut a0.lost; }
fn f1218(a0: &mut rumormill::workload::set_full::Strict) { let _: &mut Vec<(rumormill::Value, Vec<rumormill::NodeId>)> = &mut a0.forgiven; }
fn f1219(a0: &mut rumormill::workload::set_full::Strict) { let _: &mut Vec<rumormill::Value> = &mut a0.kept; }
fn f1220(a0: &mut rumormill::workload::set_full::Strict) { let _: &mut Vec<rumormill::NodeId> = &mut a0.silent; }
fn f1221(a0: &mut rumormill::workload::set_full::Strict) { let _: &mut Vec<(rumormill::Value, rumormill::NodeId)> = &mut a0.duplicated; }
fn f1222(a0: &mut rumormill::workload::set_full::Strict) { let _: &mut Vec<(rumormill::Value, rumormill::NodeId)> = &mut a0.invented; }
fn f1223(a0: rumormill::workload::set_full::Strict) -> rumormill::workload::set_full::Strict { rumormill::workload::set_full::Strict { ..a0 } }
fn f1224(a0: &mut rumormill::workload::time_to_all::Arrivals) { let _: &mut u32 = &mut a0.nodes; }
const _: &[rumormill::figure::Figure] = rumormill::workload::time_to_all::FIGURES;
const _: &str = rumormill::workload::time_to_all::LABEL;
fn f1225(a0: [String; 5]) -> String { rumormill::workload::time_to_all::columns(a0) }
fn f1226() -> (&'static str, String) { rumormill::workload::time_to_all::head() }
fn f1227(a0: &mut rumormill::workload::txn::ListAppend) { let _: &mut rumormill::workload::txn::Txn<rumormill::workload::txn::append::Lists> = a0; }
fn f1228<S: rumormill::workload::txn::step::Store>(a0: Vec<rumormill::workload::txn::step::Step<S>>) -> rumormill::workload::txn::Request<S> { rumormill::workload::txn::Request::Txn { txn: a0 } }
fn f1229<S: rumormill::workload::txn::step::Store>(a0: Vec<rumormill::workload::txn::step::Step<S>>) -> rumormill::workload::txn::Response<S> { rumormill::workload::txn::Response::TxnOk { txn: a0 } }
fn f1230(a0: &mut rumormill::workload::txn::RwRegister) { let _: &mut rumormill::workload::txn::Txn<rumormill::workload::txn::register::Registers> = a0; }
fn f1231() -> rumormill::workload::txn::append::Lists { rumormill::workload::txn::append::Lists }
fn f1232(a0: &mut rumormill::workload::txn::config::Config) { let _: &mut rumormill::workload::load::Load = &mut a0.load; }
fn f1233(a0: &mut rumormill::workload::txn::config::Config) { let _: &mut Vec<rumormill::workload::txn::model::Model> = &mut a0.consistency_models; }
fn f1234(a0: &mut rumormill::workload::txn::config::Config) { let _: &mut u32 = &mut a0.key_count; }
fn f1235(a0: &mut rumormill::workload::txn::config::Config) { let _: &mut u32 = &mut a0.max_txn_length; }
fn f1236(a0: &mut rumormill::workload::txn::config::Config) { let _: &mut u32 = &mut a0.max_writes_per_key; }
fn f1237(a0: rumormill::workload::txn::config::Config) -> rumormill::workload::txn::config::Config { rumormill::workload::txn::config::Config { ..a0 } }
fn f1238() -> rumormill::workload::txn::evidence::Rigour { rumormill::workload::txn::evidence::Rigour::Elle }
fn f1239() -> rumormill::workload::txn::evidence::Rigour { rumormill::workload::txn::evidence::Rigour::Strict }
fn f1240() -> rumormill::workload::txn::kind::Kind { rumormill::workload::txn::kind::Kind::OtherSteps }
fn f1241() -> rumormill::workload::txn::kind::Kind { rumormill::workload::txn::kind::Kind::Invented }
fn f1242() -> rumormill::workload::txn::kind::Kind { rumormill::workload::txn::kind::Kind::Internal }
fn f1243() -> rumormill::workload::txn::kind::Kind { rumormill::workload::txn::kind::Kind::DuplicateElements }
fn f1244() -> rumormill::workload::txn::kind::Kind { rumormill::workload::txn::kind::Kind::IncompatibleOrder }
fn f1245() -> rumormill::workload::txn::kind::Kind { rumormill::workload::txn::kind::Kind::CyclicVersions }
fn f1246() -> rumormill::workload::txn::kind::Kind { rumormill::workload::txn::kind::Kind::FutureRead }
fn f1247() -> rumormill::workload::txn::kind::Kind { rumormill::workload::txn::kind::Kind::G1a }
fn f1248() -> rumormill::workload::txn::kind::Kind { rumormill::workload::txn::kind::Kind::G1b }
fn f1249() -> rumormill::workload::txn::kind::Kind { rumormill::workload::txn::kind::Kind::DirtyUpdate }
fn f1250() -> rumormill::workload::txn::kind::Kind { rumormill::workload::txn::kind::Kind::LostUpdate }
fn f1251(a0: rumormill::workload::txn::kind::Tie, a1: rumormill::workload::txn::kind::Shape) -> rumormill::workload::txn::kind::Kind { rumormill::workload::txn::kind::Kind::Cycle(a0, a1) }
fn f1252() -> rumormill::workload::txn::kind::Shape { rumormill::workload::txn::kind::Shape::G0 }
fn f1253() -> rumormill::workload::txn::kind::Shape { rumormill::workload::txn::kind::Shape::G1c }
fn f1254() -> rumormill::workload::txn::kind::Shape { rumormill::workload::txn::kind::Shape::Single }
fn f1255() -> rumormill::workload::txn::kind::Shape { rumormill::workload::txn::kind::Shape::Nonadjacent }
fn f1256() -> rumormill::workload::txn::kind::Shape { rumormill::workload::txn::kind::Shape::G2 }
fn f1257() -> rumormill::workload::txn::kind::Tie { rumormill::workload::txn::kind::Tie::Data }
fn f1258() -> rumormill::workload::txn::kind::Tie { rumormill::workload::txn::kind::Tie::Process }
fn f1259() -> rumormill::workload::txn::kind::Tie { rumormill::workload::txn::kind::Tie::Realtime }
fn f1260() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::ReadUncommitted }
fn f1261() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::ReadCommitted }
fn f1262() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::MonotonicAtomicView }
fn f1263() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::MonotonicView }
fn f1264() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::MonotonicSnapshotRead }
fn f1265() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::CursorStability }
fn f1266() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::ConsistentView }
fn f1267() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::ForwardConsistentView }
fn f1268() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::UpdateSerializable }
fn f1269() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::ReadAtomic }
fn f1270() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::UpdateAtomic }
fn f1271() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::CausalCerone }
fn f1272() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::ParallelSnapshotIsolation }
fn f1273() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::Prefix }
fn f1274() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::RepeatableRead }
fn f1275() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::SnapshotIsolation }
fn f1276() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::Serializable }
fn f1277() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::SessionSerializable }
fn f1278() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::StrongSessionReadUncommitted }
fn f1279() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::StrongSessionReadCommitted }
fn f1280() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::StrongSessionSnapshotIsolation }
fn f1281() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::StrongSessionSerializable }
fn f1282() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::StrongReadUncommitted }
fn f1283() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::StrongReadCommitted }
fn f1284() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::StrongSnapshotIsolation }
fn f1285() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::StrictSerializable }
fn f1286() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::Linearizable }
fn f1287() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::Sequential }
fn f1288() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::Causal }
fn f1289() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::Pram }
fn f1290() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::WritesFollowReads }
fn f1291() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::MonotonicReads }
fn f1292() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::MonotonicWrites }
fn f1293() -> rumormill::workload::txn::model::Model { rumormill::workload::txn::model::Model::ReadYourWrites }
fn f1294() -> rumormill::workload::txn::register::Registers { rumormill::workload::txn::register::Registers }
fn f1295<S: rumormill::workload::txn::step::Store>(a0: rumormill::Value, a1: Option<<S as rumormill::workload::txn::step::Store>::Held>) -> rumormill::workload::txn::step::Step<S> { rumormill::workload::txn::step::Step::Read { key: a0, seen: a1 } }
fn f1296<S: rumormill::workload::txn::step::Store>(a0: rumormill::Value, a1: rumormill::Value) -> rumormill::workload::txn::step::Step<S> { rumormill::workload::txn::step::Step::Write { key: a0, value: a1 } }
fn f1297<Own: rumormill::workload::txn::step::Store>(a0: Own) -> impl Sized + Clone + Copy + std::fmt::Debug + PartialEq + Eq + std::hash::Hash + 'static { a0 }
fn f1298<Own: rumormill::workload::txn::step::Store>() -> &'static str { <Own as rumormill::workload::txn::step::Store>::NAME }
fn f1299<Own: rumormill::workload::txn::step::Store>() -> &'static str { <Own as rumormill::workload::txn::step::Store>::ABOUT }
fn f1300<Own: rumormill::workload::txn::step::Store>() -> &'static str { <Own as rumormill::workload::txn::step::Store>::WRITE }
fn f1301<Own: rumormill::workload::txn::step::Store>() -> &'static str { <Own as rumormill::workload::txn::step::Store>::WROTE }
fn f1302<Own: rumormill::workload::txn::step::Store>() -> rumormill::workload::Verdict { <Own as rumormill::workload::txn::step::Store>::EMPTY }
fn f1303<Own: rumormill::workload::txn::step::Store>() -> bool { <Own as rumormill::workload::txn::step::Store>::INVENTED_IS_FATAL }
fn f1304<Own: rumormill::workload::txn::step::Store>() -> bool { <Own as rumormill::workload::txn::step::Store>::LEARNS_FROM_TIME }
fn f1305<Own: rumormill::workload::txn::step::Store>(a0: <Own as rumormill::workload::txn::step::Store>::Held) -> impl rumormill::node::Data + Eq { a0 }
fn f1306<Own: rumormill::workload::txn::step::Store>(a0: Option<<Own as rumormill::workload::txn::step::Store>::Held>, a1: rumormill::Value) -> <Own as rumormill::workload::txn::step::Store>::Held { <Own as rumormill::workload::txn::step::Store>::written(a0, a1) }
fn f1307<'a, Own: rumormill::workload::txn::step::Store>(a0: &rumormill::workload::txn::history::History<'a, Own>, a1: rumormill::workload::txn::evidence::Rigour) -> rumormill::workload::txn::evidence::Evidence<'a> { <Own as rumormill::workload::txn::step::Store>::evidence(a0, a1) }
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
        const INVENTED_IS_FATAL: bool = panic!();
        const LEARNS_FROM_TIME: bool = panic!();
        type Held = Held;
        fn written(_: Option<<Self as rumormill::workload::txn::step::Store>::Held>, _: rumormill::Value) -> <Self as rumormill::workload::txn::step::Store>::Held { loop {} }
        fn evidence<'a>(_: &rumormill::workload::txn::history::History<'a, Self>, _: rumormill::workload::txn::evidence::Rigour) -> rumormill::workload::txn::evidence::Evidence<'a> { loop {} }
    }
};
fn f1308() -> rumormill::workload::unique_ids::Request { rumormill::workload::unique_ids::Request::Generate }
fn f1309(a0: rumormill::Value) -> rumormill::workload::unique_ids::Response { rumormill::workload::unique_ids::Response::GenerateOk { id: a0 } }
fn f1310() -> rumormill::workload::unique_ids::UniqueIds { rumormill::workload::unique_ids::UniqueIds }
fn f1311(a0: rumormill::scenario::Scenario) -> rumormill::shrink::Shrinker { <rumormill::shrink::Shrinker>::new(a0) }
fn f1312<'own>(a0: &'own rumormill::shrink::Shrinker) -> &'own rumormill::scenario::Scenario { <rumormill::shrink::Shrinker>::smallest(a0) }
fn f1313(a0: &rumormill::shrink::Shrinker) -> u64 { <rumormill::shrink::Shrinker>::decided(a0) }
fn f1314<'own>(a0: &'own rumormill::shrink::Shrinker) -> Option<&'own rumormill::scenario::Scenario> { <rumormill::shrink::Shrinker>::candidate(a0) }
fn f1315(a0: &mut rumormill::shrink::Shrinker) { <rumormill::shrink::Shrinker>::accept(a0) }
fn f1316(a0: &mut rumormill::shrink::Shrinker) { <rumormill::shrink::Shrinker>::reject(a0) }
fn f1317(a0: &rumormill::scenario::Scenario) -> String { <rumormill::scenario::Scenario>::concise(a0) }
const _: rumormill::time::Offset = <rumormill::time::Offset>::ZERO;
const fn f1318(a0: i64) -> rumormill::time::Offset { <rumormill::time::Offset>::from_nanos(a0) }
fn f1319(a0: &rumormill::report::Report<'_>, a1: Option<bool>) -> String { <rumormill::report::Report<'_>>::json(a0, a1) }
fn f1320(a0: rumormill::time::Time) -> rumormill::workload::time_to_all::Arrivals { <rumormill::workload::time_to_all::Arrivals>::from(a0) }
fn f1321(a0: &mut rumormill::workload::time_to_all::Arrivals, a1: rumormill::time::Time, a2: rumormill::time::Time) { <rumormill::workload::time_to_all::Arrivals>::reach(a0, a1, a2) }
fn f1322(a0: &rumormill::workload::time_to_all::Arrivals, a1: rumormill::time::Time, a2: u32) -> Option<rumormill::time::Span> { <rumormill::workload::time_to_all::Arrivals>::to_all(a0, a1, a2) }
const _: &[rumormill::explore::Kind] = &<rumormill::explore::Kind>::ALL;
const fn f1323(a0: rumormill::explore::Kind) -> &'static str { <rumormill::explore::Kind>::name(a0) }
fn f1324<'a>(a0: &'a rumormill::scenario::Scenario, a1: &'a rumormill::run::Summary, a2: rumormill::report::Overridden, a3: &'a str) -> rumormill::report::Report<'a> { <rumormill::report::Report<'a>>::new(a0, a1, a2, a3) }
fn f1325<'own, 'a>(a0: &'own rumormill::report::Report<'a>) -> &'own [String] { <rumormill::report::Report<'a>>::unmet(a0) }
fn f1326<'a>(a0: &rumormill::report::Report<'a>) -> u8 { <rumormill::report::Report<'a>>::exit_code(a0) }
fn f1327<'a>(a0: &rumormill::report::Report<'a>, a1: rumormill::report::Paint) -> String { <rumormill::report::Report<'a>>::text(a0, a1) }
fn f1328<'a>(a0: &rumormill::report::Report<'a>, a1: rumormill::report::Paint) -> String { <rumormill::report::Report<'a>>::text_in_short(a0, a1) }
fn f1329<'a>(a0: &rumormill::report::Report<'a>) -> String { <rumormill::report::Report<'a>>::map(a0) }
fn f1330(a0: i128, a1: impl IntoIterator<Item = i64>) -> rumormill::workload::counter::sums::Sums { <rumormill::workload::counter::sums::Sums>::reachable(a0, a1) }
fn f1331(a0: &rumormill::workload::counter::sums::Sums, a1: i64) -> bool { <rumormill::workload::counter::sums::Sums>::contains(a0, a1) }
fn f1332(a0: &rumormill::workload::counter::sums::Sums) -> impl Iterator<Item = (i64, i64)> { <rumormill::workload::counter::sums::Sums>::clamped(a0) }
fn f1333<'a, N: rumormill::node::Node>(a0: &rumormill::node::Context<'a, N>) -> &'a <N as rumormill::node::Node>::Config { <rumormill::node::Context<'a, N>>::config(a0) }
fn f1334<'a, N: rumormill::node::Node>(a0: &rumormill::node::Context<'a, N>) -> rumormill::NodeId { <rumormill::node::Context<'a, N>>::me(a0) }
fn f1335<'a, N: rumormill::node::Node>(a0: &rumormill::node::Context<'a, N>) -> rumormill::time::Time { <rumormill::node::Context<'a, N>>::now(a0) }
fn f1336<'a, N: rumormill::node::Node>(a0: &rumormill::node::Context<'a, N>) -> &'a rumormill::id::Members { <rumormill::node::Context<'a, N>>::nodes(a0) }
fn f1337<'a, N: rumormill::node::Node>(a0: &rumormill::node::Context<'a, N>) -> rumormill::node::Neighbours<'a> { <rumormill::node::Context<'a, N>>::neighbours(a0) }
fn f1338<'own, 'a, N: rumormill::node::Node>(a0: &'own mut rumormill::node::Context<'a, N>) -> &'own mut rumormill::rng::Stream { <rumormill::node::Context<'a, N>>::rng(a0) }
fn f1339<'a, N: rumormill::node::Node>(a0: &mut rumormill::node::Context<'a, N>, a1: usize, a2: Option<rumormill::NodeId>, a3: &mut Vec<rumormill::NodeId>) { <rumormill::node::Context<'a, N>>::pick_peers(a0, a1, a2, a3) }
fn f1340<'a, N: rumormill::node::Node>(a0: &mut rumormill::node::Context<'a, N>, a1: rumormill::NodeId, a2: <N as rumormill::node::Node>::Message) { <rumormill::node::Context<'a, N>>::send(a0, a1, a2) }
fn f1341<'a, N: rumormill::node::Node>(a0: &mut rumormill::node::Context<'a, N>, a1: usize, a2: Option<rumormill::NodeId>, a3: <N as rumormill::node::Node>::Message) -> usize { <rumormill::node::Context<'a, N>>::send_to_peers(a0, a1, a2, a3) }
fn f1342<'a, N: rumormill::node::Node>(a0: &mut rumormill::node::Context<'a, N>, a1: rumormill::node::Call, a2: rumormill::node::ResponseOf<N>) { <rumormill::node::Context<'a, N>>::reply(a0, a1, a2) }
fn f1343<'a, N: rumormill::node::Node>(a0: &mut rumormill::node::Context<'a, N>, a1: rumormill::node::Call, a2: rumormill::node::ErrorCode, a3: impl Into<String>) { <rumormill::node::Context<'a, N>>::reject(a0, a1, a2, a3) }
fn f1344<'a, N: rumormill::node::Node>(a0: &mut rumormill::node::Context<'a, N>, a1: <N as rumormill::node::Node>::Timer, a2: rumormill::time::Span) { <rumormill::node::Context<'a, N>>::set_timer(a0, a1, a2) }
fn f1345<'a, N: rumormill::node::Node>(a0: &mut rumormill::node::Context<'a, N>, a1: <N as rumormill::node::Node>::Timer) { <rumormill::node::Context<'a, N>>::cancel_timer(a0, a1) }
fn f1346<'a, N: rumormill::node::Node>(a0: &mut rumormill::node::Context<'a, N>, a1: rumormill::service::Service, a2: u64, a3: rumormill::service::Ask) { <rumormill::node::Context<'a, N>>::ask(a0, a1, a2, a3) }
fn f1347<'a, N: rumormill::node::Node>(a0: &mut rumormill::node::Context<'a, N>, a1: rumormill::node::EventOf<N>) { <rumormill::node::Context<'a, N>>::emit(a0, a1) }
fn f1348(a0: &rumormill::workload::Facts<'_>, a1: rumormill::NodeId, a2: rumormill::time::Time) -> bool { <rumormill::workload::Facts<'_>>::in_grace(a0, a1, a2) }
fn f1349(a0: &rumormill::protocol::relay::Batch) -> rumormill::protocol::relay::Stream { <rumormill::protocol::relay::Batch>::stream(a0) }
fn f1350(a0: &rumormill::protocol::relay::Batch) -> u64 { <rumormill::protocol::relay::Batch>::end(a0) }
fn f1351<'own>(a0: &'own rumormill::workload::lin_kv::Request) -> &'own rumormill::Value { <rumormill::workload::lin_kv::Request>::key(a0) }
fn f1352(a0: rumormill::sim::Setup<rumormill::process::Foreign>, a1: &[rumormill::NodeId]) -> rumormill::sim::Setup<rumormill::process::Foreign> { <rumormill::sim::Setup<rumormill::process::Foreign>>::among(a0, a1) }
fn f1353(a0: impl IntoIterator<Item = rumormill::NodeId>) -> rumormill::id::NodeSet { <rumormill::id::NodeSet>::of(a0) }
fn f1354(a0: &rumormill::id::NodeSet) -> impl Iterator<Item = rumormill::NodeId> { <rumormill::id::NodeSet>::iter(a0) }
fn f1355(a0: &rumormill::id::NodeSet, a1: rumormill::NodeId) -> bool { <rumormill::id::NodeSet>::contains(a0, a1) }
fn f1356(a0: &rumormill::id::NodeSet) -> bool { <rumormill::id::NodeSet>::is_empty(a0) }
fn f1357(a0: &rumormill::id::NodeSet) -> Option<rumormill::NodeId> { <rumormill::id::NodeSet>::greatest(a0) }
fn f1358(a0: &rumormill::sweep::columns::Column, a1: &[f64]) -> Option<rumormill::sweep::columns::Quantiles> { <rumormill::sweep::columns::Quantiles>::of(a0, a1) }
fn f1359(a0: &rumormill::sweep::columns::Quantiles) -> [(&'static str, f64); 4] { <rumormill::sweep::columns::Quantiles>::named(a0) }
fn f1360(a0: &rumormill::sweep::columns::Quantiles) -> [(&'static str, f64); 6] { <rumormill::sweep::columns::Quantiles>::for_programs(a0) }
fn f1361(a0: &rumormill::why::Point) -> f64 { <rumormill::why::Point>::share(a0) }
fn f1362(a0: u64, a1: u64) -> rumormill::sweep::Rate { <rumormill::sweep::Rate>::of(a0, a1) }
fn f1363(a0: &rumormill::sim::fault::Fault, a1: u64, a2: &rumormill::id::Members, a3: u64) -> rumormill::sim::fault::Fault { <rumormill::sim::fault::Fault>::drawn(a0, a1, a2, a3) }
fn f1364(a0: &rumormill::sim::fault::Fault, a1: &rumormill::id::Members) -> Option<(String, String)> { <rumormill::sim::fault::Fault>::problem(a0, a1) }
fn f1365<'a, N: rumormill::node::Node, W>(a0: rumormill::sim::Sim<'a, N, W>) -> rumormill::sim::Sim<'a, N, W> { <rumormill::sim::Sim<'a, N, W>>::on_the_wire(a0) }
fn f1366<T: serde::de::DeserializeOwned>(a0: &rumormill::scenario::document::Item) -> Result<T, rumormill::scenario::document::Misfit> { <rumormill::scenario::document::Item>::read::<T>(a0) }
fn f1367<'own>(a0: &'own rumormill::scenario::document::Item, a1: &str) -> Option<&'own rumormill::scenario::document::Item> { <rumormill::scenario::document::Item>::find(a0, a1) }
fn f1368<'own>(a0: &'own rumormill::scenario::document::Item) -> Vec<&'own str> { <rumormill::scenario::document::Item>::keys(a0) }
fn f1369(a0: &rumormill::scenario::document::Item) -> String { <rumormill::scenario::document::Item>::json(a0) }
fn f1370(a0: &rumormill::scenario::document::Item) -> String { <rumormill::scenario::document::Item>::pretty(a0) }
fn f1371(a0: &rumormill::epidemic::monte_carlo::Trials, a1: u32) -> f64 { <rumormill::epidemic::monte_carlo::Trials>::share_after(a0, a1) }
fn f1372(a0: Vec<(Option<rumormill::time::Span>, Option<rumormill::time::Span>)>) -> rumormill::workload::time_to_all::ToAll { <rumormill::workload::time_to_all::ToAll>::new(a0) }
fn f1373(a0: &rumormill::workload::time_to_all::ToAll) -> Vec<(&'static str, rumormill::figure::Metric)> { <rumormill::workload::time_to_all::ToAll>::metrics(a0) }
fn f1374(a0: &rumormill::workload::time_to_all::ToAll, a1: &str) -> Option<(&'static str, String)> { <rumormill::workload::time_to_all::ToAll>::row(a0, a1) }
fn f1375(a0: rumormill::workload::time_to_all::ToAll) -> Vec<rumormill::figure::Times> { <rumormill::workload::time_to_all::ToAll>::times(a0) }
fn f1376(a0: &mut rumormill::ValueSet, a1: rumormill::Value) -> bool { <rumormill::ValueSet>::insert(a0, a1) }
fn f1377(a0: &rumormill::ValueSet, a1: &rumormill::Value) -> bool { <rumormill::ValueSet>::contains(a0, a1) }
fn f1378<'own>(a0: &'own rumormill::ValueSet) -> impl Iterator<Item = &'own rumormill::Value> { <rumormill::ValueSet>::iter(a0) }
fn f1379(a0: &mut rumormill::ValueSet, a1: u64) -> Vec<u64> { <rumormill::ValueSet>::sums(a0, a1) }
fn f1380<'own>(a0: &'own mut rumormill::ValueSet, a1: u64, a2: &[u64]) -> Vec<(u64, &'own rumormill::Value)> { <rumormill::ValueSet>::within(a0, a1, a2) }
fn f1381(a0: &mut rumormill::ValueSet, a1: u64, a2: &[u64], a3: &[u64]) -> (Vec<rumormill::Value>, Vec<u64>) { <rumormill::ValueSet>::differ(a0, a1, a2, a3) }
fn f1382(a0: &mut rumormill::ValueSet, a1: &[u64]) -> Vec<rumormill::Value> { <rumormill::ValueSet>::with_prints(a0, a1) }
fn f1383(a0: &rumormill::ValueSet) -> rumormill::value::ValueList { <rumormill::ValueSet>::list(a0) }
fn f1384(a0: &rumormill::ValueSet) -> usize { <rumormill::ValueSet>::len(a0) }
fn f1385(a0: &rumormill::ValueSet) -> bool { <rumormill::ValueSet>::is_empty(a0) }
fn f1386(a0: &rumormill::explore::Explorer<'_>, a1: u32, a2: u64, a3: &dyn Fn() -> bool) -> Option<rumormill::explore::Size> { <rumormill::explore::Explorer<'_>>::size(a0, a1, a2, a3) }
fn f1387(a0: &mut rumormill::rng::Stream) -> u64 { <rumormill::rng::Stream>::word(a0) }
fn f1388(a0: &mut rumormill::rng::Stream, a1: u64) -> u64 { <rumormill::rng::Stream>::below(a0, a1) }
fn f1389(a0: &mut rumormill::rng::Stream, a1: rumormill::ratio::Chance) -> bool { <rumormill::rng::Stream>::chance(a0, a1) }
fn f1390(a0: &mut rumormill::rng::Stream, a1: rumormill::time::Span, a2: rumormill::time::Span) -> rumormill::time::Span { <rumormill::rng::Stream>::span(a0, a1, a2) }
fn f1391(a0: &mut rumormill::rng::Stream, a1: rumormill::time::Span) -> rumormill::time::Span { <rumormill::rng::Stream>::exponential(a0, a1) }
fn f1392(a0: &mut rumormill::rng::Stream, a1: rumormill::time::Span, a2: f64) -> rumormill::time::Span { <rumormill::rng::Stream>::lognormal(a0, a1, a2) }
fn f1393<T>(a0: &mut rumormill::rng::Stream, a1: &mut [T]) { <rumormill::rng::Stream>::shuffle::<T>(a0, a1) }
fn f1394(a0: &rumormill::sweep::findings::Findings<'_>) -> String { <rumormill::sweep::findings::Findings<'_>>::text(a0) }
fn f1395(a0: &rumormill::sweep::findings::Findings<'_>) -> String { <rumormill::sweep::findings::Findings<'_>>::head(a0) }
fn f1396(a0: &rumormill::sweep::findings::Findings<'_>, a1: &rumormill::sweep::survey::Row, a2: &str) -> Option<rumormill::sweep::columns::Quantiles> { <rumormill::sweep::findings::Findings<'_>>::quantiles(a0, a1, a2) }
fn f1397(a0: &rumormill::sweep::findings::Findings<'_>, a1: &rumormill::sweep::survey::Row) -> bool { <rumormill::sweep::findings::Findings<'_>>::is_good(a0, a1) }
fn f1398(a0: &rumormill::sweep::findings::Findings<'_>) -> Vec<String> { <rumormill::sweep::findings::Findings<'_>>::cheapest(a0) }
fn f1399(a0: &rumormill::sweep::findings::Findings<'_>) -> u64 { <rumormill::sweep::findings::Findings<'_>>::all(a0) }
fn f1400(a0: &rumormill::sweep::findings::Findings<'_>, a1: usize, a2: u64) -> Option<String> { <rumormill::sweep::findings::Findings<'_>>::replay(a0, a1, a2) }
fn f1401(a0: &rumormill::sweep::findings::Findings<'_>) -> rumormill::sweep::table::Table { <rumormill::sweep::findings::Findings<'_>>::table(a0) }
fn f1402(a0: &rumormill::sweep::findings::Findings<'_>) -> String { <rumormill::sweep::findings::Findings<'_>>::markdown(a0) }
fn f1403(a0: &rumormill::sweep::findings::Findings<'_>) -> String { <rumormill::sweep::findings::Findings<'_>>::csv(a0) }
fn f1404(a0: &rumormill::sweep::findings::Findings<'_>) -> String { <rumormill::sweep::findings::Findings<'_>>::json(a0) }
fn f1405(a0: &rumormill::svg::Drawing) -> u32 { <rumormill::svg::Drawing>::height(a0) }
fn f1406(a0: &mut rumormill::svg::Drawing, a1: u32) { <rumormill::svg::Drawing>::leave(a0, a1) }
fn f1407(a0: &mut rumormill::svg::Drawing, a1: u32, a2: u32, a3: rumormill::svg::Anchor, a4: &str, a5: &str) { <rumormill::svg::Drawing>::text(a0, a1, a2, a3, a4, a5) }
fn f1408(a0: &mut rumormill::svg::Drawing, a1: [u32; 2], a2: u32, a3: u32, a4: &str, a5: &str) { <rumormill::svg::Drawing>::band(a0, a1, a2, a3, a4, a5) }
fn f1409(a0: &mut rumormill::svg::Drawing, a1: [u32; 2], a2: u32, a3: u32, a4: u32, a5: &str) { <rumormill::svg::Drawing>::cell(a0, a1, a2, a3, a4, a5) }
fn f1410(a0: &mut rumormill::svg::Drawing, a1: u32, a2: u32, a3: &str, a4: &str, a5: &str) { <rumormill::svg::Drawing>::dot(a0, a1, a2, a3, a4, a5) }
fn f1411(a0: &mut rumormill::svg::Drawing, a1: u32, a2: u32, a3: &[(&str, &str)]) { <rumormill::svg::Drawing>::paths(a0, a1, a2, a3) }
fn f1412(a0: &mut rumormill::svg::Drawing, a1: u32, a2: u32, a3: u32, a4: &[(&str, &str)]) { <rumormill::svg::Drawing>::bars(a0, a1, a2, a3, a4) }
fn f1413(a0: &mut rumormill::svg::Drawing, a1: &rumormill::svg::Drawing) { <rumormill::svg::Drawing>::append(a0, a1) }
fn f1414(a0: &rumormill::svg::Drawing, a1: &str) -> String { <rumormill::svg::Drawing>::inline(a0, a1) }
fn f1415(a0: &rumormill::svg::Drawing, a1: u32, a2: &str) -> String { <rumormill::svg::Drawing>::file(a0, a1, a2) }
fn f1416<'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: rumormill::sim::Setup<N>, a1: W) -> rumormill::sim::Sim<'a, N, W> { <rumormill::sim::Sim<'a, N, W>>::new(a0, a1) }
fn f1417<'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: rumormill::sim::Sim<'a, N, W>, a1: &'a mut dyn rumormill::sim::Onlooker) -> rumormill::sim::Sim<'a, N, W> { <rumormill::sim::Sim<'a, N, W>>::watched_by(a0, a1) }
fn f1418<'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: rumormill::sim::Sim<'a, N, W>, a1: u64) -> rumormill::sim::Sim<'a, N, W> { <rumormill::sim::Sim<'a, N, W>>::most_at_one_instant(a0, a1) }
fn f1419<'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &mut rumormill::sim::Sim<'a, N, W>) -> rumormill::sim::Stop { <rumormill::sim::Sim<'a, N, W>>::run(a0) }
fn f1420<'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'a, N, W>) -> rumormill::time::Time { <rumormill::sim::Sim<'a, N, W>>::now(a0) }
fn f1421<'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'a, N, W>) -> rumormill::sim::Digest { <rumormill::sim::Sim<'a, N, W>>::digest(a0) }
fn f1422<'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'a, N, W>) -> rumormill::sim::Digest { <rumormill::sim::Sim<'a, N, W>>::sealed(a0) }
fn f1423<'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'a, N, W>) -> rumormill::sim::Counters { <rumormill::sim::Sim<'a, N, W>>::counters(a0) }
fn f1424<'own, 'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'a, N, W>) -> &'own [rumormill::workload::Entry<rumormill::node::RequestOf<N>, rumormill::node::ResponseOf<N>>] { <rumormill::sim::Sim<'a, N, W>>::history(a0) }
fn f1425<'own, 'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'a, N, W>, a1: rumormill::NodeId) -> Option<&'own N> { <rumormill::sim::Sim<'a, N, W>>::node(a0, a1) }
fn f1426<'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'a, N, W>) -> Option<(rumormill::NodeId, &'static str)> { <rumormill::sim::Sim<'a, N, W>>::handling(a0) }
fn f1427<'own, 'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'a, N, W>) -> &'own [(rumormill::NodeId, rumormill::time::Time)] { <rumormill::sim::Sim<'a, N, W>>::wipes(a0) }
fn f1428<'own, 'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'a, N, W>) -> &'own [(rumormill::NodeId, rumormill::time::Time)] { <rumormill::sim::Sim<'a, N, W>>::crashes(a0) }
fn f1429<'own, 'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'a, N, W>) -> &'own [u64] { <rumormill::sim::Sim<'a, N, W>>::cut_by(a0) }
fn f1430<'own, 'a, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own rumormill::sim::Sim<'a, N, W>) -> &'own W { <rumormill::sim::Sim<'a, N, W>>::witness(a0) }
fn f1431(a0: &rumormill::strategy::Storm) -> rumormill::run::Summary { <rumormill::strategy::Storm>::run(a0) }
fn f1432<'own>(a0: &'own rumormill::strategy::Storm) -> &'own rumormill::scenario::Scenario { <rumormill::strategy::Storm>::scenario(a0) }
fn f1433(a0: &rumormill::id::Members) -> rumormill::workload::counter::ledger::Ledger { <rumormill::workload::counter::ledger::Ledger>::new(a0) }
fn f1434(a0: &mut rumormill::workload::counter::ledger::Ledger, a1: rumormill::time::Time, a2: rumormill::workload::counter::Slot, a3: i64, a4: u64) { <rumormill::workload::counter::ledger::Ledger>::add(a0, a1, a2, a3, a4) }
fn f1435(a0: &mut rumormill::workload::counter::ledger::Ledger, a1: rumormill::time::Time, a2: rumormill::NodeId, a3: rumormill::workload::counter::Slot, a4: u64) { <rumormill::workload::counter::ledger::Ledger>::learn(a0, a1, a2, a3, a4) }
fn f1436(a0: &rumormill::workload::counter::ledger::Ledger, a1: rumormill::NodeId, a2: i64, a3: (rumormill::time::Time, rumormill::time::Time)) -> Option<(Option<rumormill::time::Span>, Option<rumormill::time::Span>)> { <rumormill::workload::counter::ledger::Ledger>::to_all(a0, a1, a2, a3) }
fn f1437(a0: &rumormill::workload::counter::ledger::Ledger, a1: rumormill::NodeId, a2: i64, a3: (rumormill::time::Time, rumormill::time::Time), a4: &[(rumormill::NodeId, rumormill::time::Time)]) -> bool { <rumormill::workload::counter::ledger::Ledger>::fell_alone(a0, a1, a2, a3, a4) }
fn f1438() -> rumormill::run::QuietPanics { <rumormill::run::QuietPanics>::begin() }
fn f1439(a0: &mut rumormill::sweep::compare::Side, a1: &str, a2: &rumormill::sweep::run_line::RunLine, a3: &[rumormill::sweep::columns::Column]) { <rumormill::sweep::compare::Side>::add(a0, a1, a2, a3) }
fn f1440(a0: &mut rumormill::sweep::Tally, a1: &rumormill::sweep::SeedOutcome) { <rumormill::sweep::Tally>::add(a0, a1) }
fn f1441(a0: &rumormill::sweep::Tally) -> rumormill::sweep::Rate { <rumormill::sweep::Tally>::failure_rate(a0) }
fn f1442(a0: &rumormill::run::Summary, a1: &rumormill::scenario::Scenario) -> Option<String> { <rumormill::run::Summary>::fingerprint(a0, a1) }
fn f1443<'a>(a0: &rumormill::run::Summary, a1: &'a rumormill::scenario::Scenario, a2: impl Iterator<Item = &'a str>) -> indexmap::map::IndexMap<String, rumormill::figure::Metric, rumormill::hash::BuildWordHasher> { <rumormill::run::Summary>::by_key(a0, a1, a2) }
fn f1444(a0: &rumormill::run::Summary, a1: &str) -> Option<rumormill::figure::Metric> { <rumormill::run::Summary>::metric(a0, a1) }
const _: rumormill::time::Time = <rumormill::time::Time>::ZERO;
const _: rumormill::time::Time = <rumormill::time::Time>::MAX;
const fn f1445(a0: u64) -> rumormill::time::Time { <rumormill::time::Time>::from_nanos(a0) }
const fn f1446(a0: rumormill::time::Time) -> u64 { <rumormill::time::Time>::as_nanos(a0) }
const fn f1447(a0: rumormill::time::Time, a1: rumormill::time::Time) -> rumormill::time::Span { <rumormill::time::Time>::since(a0, a1) }
fn f1448(a0: u32, a1: u64) -> rumormill::epidemic::Mode { <rumormill::epidemic::Mode>::limited(a0, a1) }
fn f1449<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &rumormill::scenario::Scenario, a1: &rumormill::scenario::document::Document) -> Result<rumormill::scenario::Scenario, rumormill::scenario::document::Misfit> { <rumormill::scenario::Scenario>::in_full::<N>(a0, a1) }
fn f1450(a0: &rumormill::scenario::Scenario, a1: &[rumormill::figure::Figure], a2: &rumormill::scenario::document::Document) -> Result<(), rumormill::scenario::document::Misfit> { <rumormill::scenario::Scenario>::check_expect(a0, a1, a2) }
fn f1451<'own>(a0: &'own rumormill::workload::set_full::SetFull) -> impl Iterator<Item = &'own (rumormill::Value, u64)> { <rumormill::workload::set_full::SetFull>::stale(a0) }
fn f1452(a0: &rumormill::workload::set_full::SetFull, a1: usize) -> Option<u64> { <rumormill::workload::set_full::SetFull>::stable_latency(a0, a1) }
fn f1453(a0: &rumormill::workload::set_full::SetFull, a1: usize) -> Option<u64> { <rumormill::workload::set_full::SetFull>::lost_latency(a0, a1) }
fn f1454(a0: &rumormill::workload::set_full::SetFull) -> rumormill::workload::Verdict { <rumormill::workload::set_full::SetFull>::verdict(a0) }
fn f1455(a0: &rumormill::report::Report<'_>) -> rumormill::report::Told { <rumormill::report::Report<'_>>::told(a0) }
const fn f1456(a0: &'static str, a1: &'static str) -> rumormill::figure::Figure { <rumormill::figure::Figure>::count(a0, a1) }
const fn f1457(a0: &'static str, a1: &'static str) -> rumormill::figure::Figure { <rumormill::figure::Figure>::gain(a0, a1) }
const fn f1458(a0: &'static str, a1: &'static str) -> rumormill::figure::Figure { <rumormill::figure::Figure>::number(a0, a1) }
const fn f1459(a0: &'static str, a1: &'static str) -> rumormill::figure::Figure { <rumormill::figure::Figure>::share(a0, a1) }
const fn f1460(a0: &'static str, a1: &'static str) -> rumormill::figure::Figure { <rumormill::figure::Figure>::span(a0, a1) }
const fn f1461(a0: &'static str, a1: &'static str) -> rumormill::figure::Figure { <rumormill::figure::Figure>::within(a0, a1) }
const fn f1462(a0: rumormill::figure::Figure) -> rumormill::figure::Figure { <rumormill::figure::Figure>::headline(a0) }
fn f1463<'a>(a0: impl IntoIterator<Item = &'a rumormill::figure::Figure>, a1: &str) -> Option<&'a rumormill::figure::Figure> { <rumormill::figure::Figure>::find(a0, a1) }
fn f1464(a0: &rumormill::figure::Figure) -> String { <rumormill::figure::Figure>::shown(a0) }
fn f1465(a0: &rumormill::workload::load::Load) -> f64 { <rumormill::workload::load::Load>::expected(a0) }
fn f1466(a0: &rumormill::workload::load::Load) -> Option<(&'static str, String)> { <rumormill::workload::load::Load>::problem(a0) }
fn f1467<Q>(a0: &rumormill::workload::load::Load, a1: &rumormill::id::Members, a2: u32, a3: rumormill::rng::Key, a4: impl FnMut(&mut rumormill::rng::Stream) -> (Q, rumormill::workload::Effects)) -> Vec<rumormill::workload::Operation<Q>> { <rumormill::workload::load::Load>::draw::<Q>(a0, a1, a2, a3, a4) }
const _: rumormill::sim::Digest = <rumormill::sim::Digest>::NONE;
fn f1468(a0: &rumormill::scenario::document::Document) -> Result<rumormill::scenario::Scenario, rumormill::scenario::document::Misfit> { <rumormill::scenario::Scenario>::read(a0) }
fn f1469(a0: &rumormill::scenario::Scenario) -> rumormill::id::Members { <rumormill::scenario::Scenario>::members(a0) }
fn f1470(a0: &rumormill::scenario::Scenario) -> u32 { <rumormill::scenario::Scenario>::clients(a0) }
fn f1471(a0: &rumormill::sweep::vary::Point) -> Vec<String> { <rumormill::sweep::vary::Point>::assignments(a0) }
fn f1472(a0: &rumormill::sweep::vary::Point) -> String { <rumormill::sweep::vary::Point>::short(a0) }
fn f1473(a0: &rumormill::sweep::vary::Point) -> rumormill::sweep::vary::Point { <rumormill::sweep::vary::Point>::given(a0) }
fn f1474(a0: &rumormill::sweep::vary::Point) -> Option<rumormill::scenario::document::Raw> { <rumormill::sweep::vary::Point>::json(a0) }
fn f1475(a0: &rumormill::sim::fault::FaultKind) -> &'static str { <rumormill::sim::fault::FaultKind>::name(a0) }
const fn f1476(a0: rumormill::figure::Unit) -> bool { <rumormill::figure::Unit>::less_is_worse(a0) }
const _: &[rumormill::node::ErrorCode] = &<rumormill::node::ErrorCode>::ALL;
const fn f1477(a0: rumormill::node::ErrorCode) -> u64 { <rumormill::node::ErrorCode>::number(a0) }
fn f1478(a0: u64) -> Option<rumormill::node::ErrorCode> { <rumormill::node::ErrorCode>::numbered(a0) }
const fn f1479(a0: rumormill::node::ErrorCode) -> bool { <rumormill::node::ErrorCode>::is_definite(a0) }
fn f1480<S: rumormill::workload::txn::step::Store>(a0: &mut rumormill::workload::txn::serial::Serial<S>, a1: &[rumormill::workload::txn::step::Step<S>]) -> Vec<rumormill::workload::txn::step::Step<S>> { <rumormill::workload::txn::serial::Serial<S>>::run(a0, a1) }
fn f1481(a0: rumormill::topology::Topology, a1: &rumormill::id::Members) -> rumormill::topology::Layout { <rumormill::topology::Layout>::new(a0, a1) }
fn f1482<'own>(a0: &'own rumormill::topology::Layout, a1: rumormill::NodeId) -> Option<&'own [rumormill::NodeId]> { <rumormill::topology::Layout>::of(a0, a1) }
fn f1483(a0: &rumormill::sim::deviations::Deviation) -> rumormill::sim::deviations::Decided { <rumormill::sim::deviations::Deviation>::decided(a0) }
fn f1484(a0: &rumormill::sim::deviations::Deviation) -> &'static str { <rumormill::sim::deviations::Deviation>::kind(a0) }
const _: rumormill::sim::network::Latency = <rumormill::sim::network::Latency>::ZERO;
fn f1485(a0: rumormill::sim::network::Latency) -> Option<String> { <rumormill::sim::network::Latency>::problem(a0) }
fn f1486<N: rumormill::node::Node>(a0: u64, a1: u32, a2: <N as rumormill::node::Node>::Config) -> rumormill::sim::Setup<N> { <rumormill::sim::Setup<N>>::new(a0, a1, a2) }
fn f1487(a0: &rumormill::sweep::table::Table) -> String { <rumormill::sweep::table::Table>::aligned(a0) }
fn f1488<'own>(a0: &'own rumormill::sweep::table::Table) -> impl Iterator<Item = impl Iterator<Item = &'own str>> { <rumormill::sweep::table::Table>::cells(a0) }
fn f1489(a0: &rumormill::sweep::table::Table) -> String { <rumormill::sweep::table::Table>::markdown(a0) }
fn f1490(a0: &rumormill::sweep::table::Table) -> String { <rumormill::sweep::table::Table>::csv(a0) }
fn f1491(a0: &str) -> Result<rumormill::Value, rumormill::value::ValueError> { <rumormill::Value>::parse(a0) }
fn f1492(a0: &impl serde::ser::Serialize) -> Result<rumormill::Value, rumormill::value::ValueError> { <rumormill::Value>::of(a0) }
fn f1493<T: serde::de::DeserializeOwned>(a0: &rumormill::Value) -> Result<T, serde_json::error::Error> { <rumormill::Value>::read::<T>(a0) }
fn f1494(a0: &rumormill::Value, a1: &rumormill::Value) -> bool { <rumormill::Value>::looks_like(a0, a1) }
fn f1495<'own>(a0: &'own rumormill::Value) -> std::borrow::Cow<'own, str> { <rumormill::Value>::text(a0) }
fn f1496(a0: f64) -> rumormill::picture::Scale { <rumormill::picture::Scale>::even(a0) }
fn f1497(a0: impl Iterator<Item = f64>) -> rumormill::picture::Scale { <rumormill::picture::Scale>::around(a0) }
fn f1498(a0: f64, a1: f64) -> rumormill::picture::Scale { <rumormill::picture::Scale>::log(a0, a1) }
fn f1499(a0: &rumormill::picture::Scale, a1: f64, a2: u32) -> u32 { <rumormill::picture::Scale>::at(a0, a1, a2) }
fn f1500(a0: &rumormill::picture::Scale) -> Vec<f64> { <rumormill::picture::Scale>::marks(a0) }
fn f1501(a0: usize, a1: Vec<rumormill::sweep::columns::Column>) -> rumormill::sweep::survey::Survey { <rumormill::sweep::survey::Survey>::new(a0, a1) }
fn f1502(a0: rumormill::sweep::survey::Survey, a1: Vec<rumormill::sweep::columns::Column>) -> rumormill::sweep::survey::Survey { <rumormill::sweep::survey::Survey>::with(a0, a1) }
fn f1503<'own>(a0: &'own rumormill::sweep::survey::Survey) -> impl Iterator<Item = &'own rumormill::sweep::columns::Column> { <rumormill::sweep::survey::Survey>::all_columns(a0) }
fn f1504(a0: &mut rumormill::sweep::survey::Survey, a1: usize, a2: &rumormill::sweep::run_line::RunLine) { <rumormill::sweep::survey::Survey>::add(a0, a1, a2) }
fn f1505(a0: &rumormill::sweep::survey::Survey) -> u64 { <rumormill::sweep::survey::Survey>::runs(a0) }
fn f1506(a0: &rumormill::sweep::survey::Survey) -> u64 { <rumormill::sweep::survey::Survey>::failures(a0) }
fn f1507(a0: &rumormill::sweep::survey::Survey) -> rumormill::sweep::Rate { <rumormill::sweep::survey::Survey>::rate(a0) }
fn f1508<'own>(a0: &'own rumormill::sweep::survey::Survey) -> Vec<(&'own str, &'own rumormill::sweep::survey::Kind)> { <rumormill::sweep::survey::Survey>::kinds(a0) }
const _: rumormill::watch::transcript::Window = <rumormill::watch::transcript::Window>::ALL;
fn f1509(a0: &rumormill::sweep::compare::Change, a1: &rumormill::sweep::columns::Column) -> f64 { <rumormill::sweep::compare::Change>::worse_by(a0, a1) }
fn f1510(a0: &rumormill::watch::recording::Recording, a1: &rumormill::id::Members) -> rumormill::watch::recording::spread::Spread { <rumormill::watch::recording::spread::Spread>::of(a0, a1) }
fn f1511(a0: &dyn rumormill::run::Protocol, a1: &rumormill::scenario::Scenario) -> Option<(rumormill::shrink::Reason, rumormill::run::Summary)> { <rumormill::shrink::Reason>::of(a0, a1) }
fn f1512(a0: &rumormill::shrink::Reason, a1: &dyn rumormill::run::Protocol, a2: &rumormill::scenario::Scenario) -> bool { <rumormill::shrink::Reason>::holds(a0, a1, a2) }
fn f1513<'own>(a0: &'own rumormill::shrink::Reason) -> &'own str { <rumormill::shrink::Reason>::fingerprint(a0) }
fn f1514(a0: &rumormill::scenario::Scenario, a1: &rumormill::sweep::vary::Point, a2: &rumormill::run::Summary, a3: &[rumormill::sweep::columns::Column]) -> rumormill::sweep::run_line::RunLine { <rumormill::sweep::run_line::RunLine>::new(a0, a1, a2, a3) }
fn f1515(a0: &rumormill::explore::Part) -> bool { <rumormill::explore::Part>::is_whole(a0) }
fn f1516(a0: &mut rumormill::explore::Part, a1: rumormill::explore::Part) { <rumormill::explore::Part>::join(a0, a1) }
fn f1517(a0: &rumormill::explore::Part, a1: rumormill::explore::Class) -> u64 { <rumormill::explore::Part>::failing(a0, a1) }
fn f1518(a0: u64, a1: &rumormill::run::Summary, a2: &[String], a3: &[rumormill::sweep::columns::Column]) -> rumormill::sweep::SeedOutcome { <rumormill::sweep::SeedOutcome>::new(a0, a1, a2, a3) }
fn f1519(a0: rumormill::process::Program, a1: String) -> Result<rumormill::process::Company, rumormill::process::Unfit> { <rumormill::process::Company>::gather(a0, a1) }
fn f1520(a0: &'static rumormill::process::Company, a1: &'static dyn rumormill::run::Protocol, a2: &'static dyn rumormill::process::Judge) -> &'static dyn rumormill::run::Protocol { <rumormill::process::Company>::in_place_of(a0, a1, a2) }
fn f1521(a0: &mut rumormill::rng::Tally, a1: rumormill::time::Time, a2: (u64, u64)) -> u64 { <rumormill::rng::Tally>::next(a0, a1, a2) }
const fn f1522(a0: u64, a1: &str) -> rumormill::rng::Key { <rumormill::rng::Key>::new(a0, a1) }
const fn f1523(a0: rumormill::rng::Key, a1: u64) -> rumormill::rng::Key { <rumormill::rng::Key>::with(a0, a1) }
fn f1524(a0: rumormill::rng::Key) -> rumormill::rng::Stream { <rumormill::rng::Key>::stream(a0) }
fn f1525(a0: rumormill::epidemic::estimate::Estimate, a1: f64) -> Option<f64> { <rumormill::epidemic::estimate::Estimate>::z(a0, a1) }
fn f1526<'a>(a0: rumormill::node::Neighbours<'a>) -> impl Iterator<Item = rumormill::NodeId> + 'a { <rumormill::node::Neighbours<'a>>::iter(a0) }
fn f1527<'a>(a0: rumormill::node::Neighbours<'a>, a1: rumormill::NodeId) -> bool { <rumormill::node::Neighbours<'a>>::contains(a0, a1) }
fn f1528(a0: &mut rumormill::workload::time_to_all::Uptimes, a1: rumormill::time::Time, a2: rumormill::NodeId) { <rumormill::workload::time_to_all::Uptimes>::rise(a0, a1, a2) }
fn f1529(a0: &rumormill::workload::time_to_all::Uptimes, a1: rumormill::NodeId) -> rumormill::time::Time { <rumormill::workload::time_to_all::Uptimes>::of(a0, a1) }
const fn f1530(a0: rumormill::NodeId) -> usize { <rumormill::NodeId>::index(a0) }
fn f1531<'a>(a0: &'a [rumormill::Value]) -> rumormill::watch::disks::Disks<'a> { <rumormill::watch::disks::Disks<'a>>::new(a0) }
fn f1532<'a>(a0: &rumormill::watch::disks::Disks<'a>) -> bool { <rumormill::watch::disks::Disks<'a>>::all_gone(a0) }
fn f1533<'a>(a0: &'a str) -> Result<rumormill::wire::Line<'a>, serde_json::error::Error> { <rumormill::wire::Line<'a>>::parse(a0) }
fn f1534(a0: &rumormill::sweep::columns::Column) -> String { <rumormill::sweep::columns::Column>::key(a0) }
fn f1535(a0: &rumormill::sweep::columns::Column) -> String { <rumormill::sweep::columns::Column>::head(a0) }
fn f1536(a0: &rumormill::sweep::columns::Column, a1: f64) -> String { <rumormill::sweep::columns::Column>::told(a0, a1) }
fn f1537(a0: &rumormill::sweep::columns::Column, a1: &rumormill::run::Summary) -> Option<f64> { <rumormill::sweep::columns::Column>::of(a0, a1) }
const _: &[rumormill::workload::Trouble] = &<rumormill::workload::Trouble>::ALL;
const fn f1538(a0: rumormill::workload::Trouble) -> &'static str { <rumormill::workload::Trouble>::name(a0) }
fn f1539(a0: &rumormill::value::ValueList) -> usize { <rumormill::value::ValueList>::len(a0) }
fn f1540(a0: &rumormill::value::ValueList) -> bool { <rumormill::value::ValueList>::is_empty(a0) }
fn f1541<'own>(a0: &'own rumormill::value::ValueList) -> impl Iterator<Item = &'own rumormill::Value> { <rumormill::value::ValueList>::iter(a0) }
fn f1542(a0: &rumormill::value::ValueList, a1: &rumormill::Value) -> bool { <rumormill::value::ValueList>::contains(a0, a1) }
fn f1543(a0: &rumormill::sweep::survey::Row) -> rumormill::sweep::Rate { <rumormill::sweep::survey::Row>::rate(a0) }
fn f1544<'a>(a0: &'a rumormill::sweep::survey::Row, a1: impl IntoIterator<Item = &'a rumormill::sweep::columns::Column>) -> impl Iterator<Item = Option<rumormill::sweep::columns::Quantiles>> { <rumormill::sweep::survey::Row>::quantiles(a0, a1) }
fn f1545(a0: &rumormill::workload::txn::config::Config) -> Option<(&'static str, String)> { <rumormill::workload::txn::config::Config>::problem(a0) }
fn f1546(a0: &rumormill::sweep::compare::Side, a1: &rumormill::sweep::compare::Side, a2: &[rumormill::sweep::columns::Column]) -> rumormill::sweep::compare::Comparison { <rumormill::sweep::compare::Comparison>::of(a0, a1, a2) }
fn f1547(a0: &rumormill::sweep::compare::Comparison) -> bool { <rumormill::sweep::compare::Comparison>::fails_more(a0) }
fn f1548(a0: &rumormill::sweep::compare::Comparison, a1: &rumormill::sweep::compare::Change) -> bool { <rumormill::sweep::compare::Comparison>::is_beyond_chance(a0, a1) }
fn f1549(a0: &rumormill::sweep::compare::Comparison) -> u32 { <rumormill::sweep::compare::Comparison>::least_pairs(a0) }
fn f1550(a0: &rumormill::sim::fault::Nemesis, a1: rumormill::time::Span) -> f64 { <rumormill::sim::fault::Nemesis>::expected(a0, a1) }
fn f1551(a0: &rumormill::sim::fault::Nemesis) -> Option<(String, String)> { <rumormill::sim::fault::Nemesis>::problem(a0) }
fn f1552(a0: &rumormill::sim::fault::Nemesis, a1: u64, a2: rumormill::time::Span, a3: &rumormill::id::Members, a4: rumormill::sim::network::Profile) -> Vec<rumormill::sim::fault::Fault> { <rumormill::sim::fault::Nemesis>::draw(a0, a1, a2, a3, a4) }
fn f1553(a0: &rumormill::id::Members) -> rumormill::workload::deliveries::Deliveries { <rumormill::workload::deliveries::Deliveries>::new(a0) }
fn f1554(a0: &mut rumormill::workload::deliveries::Deliveries, a1: rumormill::time::Time, a2: rumormill::NodeId, a3: &rumormill::Value, a4: Option<u32>) { <rumormill::workload::deliveries::Deliveries>::deliver(a0, a1, a2, a3, a4) }
fn f1555<'own>(a0: &'own rumormill::workload::deliveries::Deliveries, a1: &rumormill::Value) -> Option<&'own rumormill::workload::deliveries::Track> { <rumormill::workload::deliveries::Deliveries>::of(a0, a1) }
fn f1556(a0: &rumormill::workload::deliveries::Deliveries, a1: &rumormill::Value, a2: rumormill::time::Time) -> Option<rumormill::time::Span> { <rumormill::workload::deliveries::Deliveries>::to_all(a0, a1, a2) }
fn f1557(a0: &rumormill::workload::deliveries::Deliveries) -> bool { <rumormill::workload::deliveries::Deliveries>::is_unknown(a0) }
fn f1558(a0: &rumormill::workload::deliveries::Deliveries) -> u64 { <rumormill::workload::deliveries::Deliveries>::reached_all(a0) }
fn f1559(a0: &rumormill::workload::deliveries::Deliveries, a1: usize) -> Vec<Option<rumormill::time::Span>> { <rumormill::workload::deliveries::Deliveries>::times_to(a0, a1) }
fn f1560(a0: &rumormill::workload::deliveries::Deliveries, a1: usize) -> rumormill::figure::Metric { <rumormill::workload::deliveries::Deliveries>::median_to(a0, a1) }
fn f1561(a0: &rumormill::workload::deliveries::Deliveries) -> u64 { <rumormill::workload::deliveries::Deliveries>::deliveries(a0) }
fn f1562(a0: &rumormill::workload::deliveries::Deliveries) -> Option<u64> { <rumormill::workload::deliveries::Deliveries>::last_hop(a0) }
fn f1563<'own>(a0: &'own mut rumormill::sim::Several<'_>) -> Option<&'own mut dyn rumormill::sim::Onlooker> { <rumormill::sim::Several<'_>>::if_any(a0) }
const _: rumormill::ratio::Chance = <rumormill::ratio::Chance>::NEVER;
const _: rumormill::ratio::Chance = <rumormill::ratio::Chance>::ALWAYS;
fn f1564(a0: f64) -> Option<rumormill::ratio::Chance> { <rumormill::ratio::Chance>::new(a0) }
fn f1565(a0: rumormill::ratio::Chance, a1: u64) -> bool { <rumormill::ratio::Chance>::happens(a0, a1) }
const fn f1566(a0: rumormill::ratio::Chance) -> f64 { <rumormill::ratio::Chance>::as_f64(a0) }
fn f1567<W: std::io::Write>(a0: W, a1: rumormill::watch::transcript::Window) -> rumormill::watch::transcript::Transcript<W> { <rumormill::watch::transcript::Transcript<W>>::new(a0, a1) }
fn f1568<W: std::io::Write>(a0: rumormill::watch::transcript::Transcript<W>) -> std::io::Result<(u64, u64)> { <rumormill::watch::transcript::Transcript<W>>::finish(a0) }
fn f1569(a0: rumormill::workload::txn::kind::Kind, a1: rumormill::workload::txn::kind::Kind) -> bool { <rumormill::workload::txn::kind::Kind>::implies(a0, a1) }
fn f1570(a0: rumormill::watch::transcript::Window) -> rumormill::watch::recording::Recorder { <rumormill::watch::recording::Recorder>::new(a0) }
fn f1571(a0: rumormill::watch::recording::Recorder) -> rumormill::watch::recording::Recording { <rumormill::watch::recording::Recorder>::finish(a0) }
fn f1572(a0: &mut rumormill::watch::recording::Names, a1: &str) -> u16 { <rumormill::watch::recording::Names>::place(a0, a1) }
fn f1573<'own>(a0: &'own rumormill::watch::recording::Names) -> impl Iterator<Item = &'own str> { <rumormill::watch::recording::Names>::iter(a0) }
fn f1574(a0: &str, a1: &str) -> Result<rumormill::scenario::document::Document, rumormill::scenario::document::Misfit> { <rumormill::scenario::document::Document>::parse(a0, a1) }
fn f1575<'own>(a0: &'own rumormill::scenario::document::Document) -> &'own rumormill::scenario::document::Item { <rumormill::scenario::document::Document>::root(a0) }
fn f1576<T: serde::de::DeserializeOwned>(a0: &rumormill::scenario::document::Document, a1: &str) -> Option<Result<T, rumormill::scenario::document::Misfit>> { <rumormill::scenario::document::Document>::get::<T>(a0, a1) }
fn f1577(a0: &mut rumormill::scenario::document::Document, a1: &str) -> Result<(), rumormill::scenario::document::Misfit> { <rumormill::scenario::document::Document>::set(a0, a1) }
fn f1578(a0: &mut rumormill::scenario::document::Document, a1: &[(&str, &'static str)]) { <rumormill::scenario::document::Document>::comes_from(a0, a1) }
fn f1579(a0: &mut rumormill::scenario::document::Document, a1: &str) { <rumormill::scenario::document::Document>::leave_out(a0, a1) }
fn f1580(a0: &mut rumormill::scenario::document::Document, a1: &rumormill::scenario::document::Document, a2: &[&str]) { <rumormill::scenario::document::Document>::leave_out_what_is_in(a0, a1, a2) }
fn f1581(a0: &rumormill::scenario::document::Document, a1: rumormill::scenario::document::Misfit) -> rumormill::scenario::document::Misfit { <rumormill::scenario::document::Document>::find_place(a0, a1) }
fn f1582(a0: &rumormill::scenario::Scenario, a1: rumormill::time::Span) -> Vec<rumormill::sim::fault::Fault> { <rumormill::scenario::Scenario>::drawn_faults(a0, a1) }
fn f1583<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &rumormill::scenario::Scenario) -> rumormill::sim::Setup<N> { <rumormill::scenario::Scenario>::setup::<N>(a0) }
fn f1584<W: std::io::Write>(a0: W, a1: rumormill::watch::export::Format, a2: rumormill::watch::export::Part) -> rumormill::watch::export::Exporter<W> { <rumormill::watch::export::Exporter<W>>::new(a0, a1, a2) }
fn f1585<W: std::io::Write>(a0: rumormill::watch::export::Exporter<W>) -> Result<(), rumormill::watch::export::Unwritten> { <rumormill::watch::export::Exporter<W>>::finish(a0) }
const _: rumormill::wire::Seen = <rumormill::wire::Seen>::ALL;
fn f1586<T>(a0: &mut rumormill::wire::Seen, a1: &T) -> bool { <rumormill::wire::Seen>::is_first::<T>(a0, a1) }
fn f1587<'own>(a0: &'own rumormill::scenario::Scenario) -> &'own str { <rumormill::scenario::Scenario>::nodes_are(a0) }
const _: rumormill::time::Span = <rumormill::time::Span>::ZERO;
const _: rumormill::time::Span = <rumormill::time::Span>::LONGEST;
const fn f1588(a0: u64) -> rumormill::time::Span { <rumormill::time::Span>::from_nanos(a0) }
const fn f1589(a0: u64) -> rumormill::time::Span { <rumormill::time::Span>::from_millis(a0) }
const fn f1590(a0: u64) -> rumormill::time::Span { <rumormill::time::Span>::from_secs(a0) }
const fn f1591(a0: rumormill::time::Span) -> u64 { <rumormill::time::Span>::as_nanos(a0) }
const fn f1592(a0: rumormill::time::Span) -> u64 { <rumormill::time::Span>::as_millis(a0) }
fn f1593(a0: rumormill::time::Span) -> f64 { <rumormill::time::Span>::as_secs_f64(a0) }
const _: rumormill::epidemic::exact::Work = <rumormill::epidemic::exact::Work>::DEFAULT;
const fn f1594(a0: u64) -> rumormill::epidemic::exact::Work { <rumormill::epidemic::exact::Work>::new(a0) }
const fn f1595(a0: rumormill::epidemic::exact::Work) -> u64 { <rumormill::epidemic::exact::Work>::multiply_adds(a0) }
fn f1596(a0: u32) -> rumormill::id::Members { <rumormill::id::Members>::all(a0) }
fn f1597(a0: rumormill::id::Members, a1: &rumormill::id::NodeSet) -> rumormill::id::Members { <rumormill::id::Members>::without(a0, a1) }
const fn f1598(a0: &rumormill::id::Members) -> u32 { <rumormill::id::Members>::count(a0) }
const fn f1599(a0: &rumormill::id::Members) -> u32 { <rumormill::id::Members>::present(a0) }
fn f1600(a0: &rumormill::id::Members, a1: rumormill::NodeId) -> bool { <rumormill::id::Members>::contains(a0, a1) }
fn f1601(a0: &rumormill::id::Members) -> impl Iterator<Item = rumormill::NodeId> { <rumormill::id::Members>::iter(a0) }
fn f1602(a0: &rumormill::epidemic::Setting) -> u64 { <rumormill::epidemic::Setting>::contacts(a0) }
fn f1603<N: rumormill::node::Node>(a0: <N as rumormill::node::Node>::Config, a1: rumormill::NodeId, a2: u32, a3: u64) -> rumormill::solo::Solo<N> { <rumormill::solo::Solo<N>>::new(a0, a1, a2, a3) }
fn f1604<'own, N: rumormill::node::Node>(a0: &'own rumormill::solo::Solo<N>) -> &'own [rumormill::node::EffectOf<N>] { <rumormill::solo::Solo<N>>::started(a0) }
fn f1605<'own, N: rumormill::node::Node>(a0: &'own rumormill::solo::Solo<N>) -> &'own N { <rumormill::solo::Solo<N>>::node(a0) }
fn f1606<N: rumormill::node::Node>(a0: &rumormill::solo::Solo<N>) -> rumormill::time::Time { <rumormill::solo::Solo<N>>::now(a0) }
fn f1607<N: rumormill::node::Node>(a0: &mut rumormill::solo::Solo<N>, a1: rumormill::node::RequestOf<N>) -> Vec<rumormill::node::EffectOf<N>> { <rumormill::solo::Solo<N>>::request(a0, a1) }
fn f1608<N: rumormill::node::Node>(a0: &mut rumormill::solo::Solo<N>, a1: rumormill::NodeId, a2: <N as rumormill::node::Node>::Message) -> Vec<rumormill::node::EffectOf<N>> { <rumormill::solo::Solo<N>>::message(a0, a1, a2) }
fn f1609<N: rumormill::node::Node>(a0: &mut rumormill::solo::Solo<N>, a1: &[rumormill::NodeId]) -> Vec<rumormill::node::EffectOf<N>> { <rumormill::solo::Solo<N>>::topology(a0, a1) }
fn f1610<N: rumormill::node::Node>(a0: &mut rumormill::solo::Solo<N>, a1: u64, a2: Result<rumormill::service::Answer, rumormill::node::Rejection>) -> Vec<rumormill::node::EffectOf<N>> { <rumormill::solo::Solo<N>>::answer(a0, a1, a2) }
fn f1611<N: rumormill::node::Node>(a0: &mut rumormill::solo::Solo<N>, a1: rumormill::time::Span) -> Vec<(<N as rumormill::node::Node>::Timer, Vec<rumormill::node::EffectOf<N>>)> { <rumormill::solo::Solo<N>>::elapse(a0, a1) }
fn f1612<'own, N: rumormill::node::Node>(a0: &'own mut rumormill::solo::Solo<N>) -> &'own [rumormill::node::EffectOf<N>] { <rumormill::solo::Solo<N>>::crash_and_restart(a0) }
fn f1613<'own, N: rumormill::node::Node>(a0: &'own mut rumormill::solo::Solo<N>) -> &'own [rumormill::node::EffectOf<N>] { <rumormill::solo::Solo<N>>::wipe_and_restart(a0) }
fn f1614<'a>(a0: &'a [rumormill::workload::set_full::Add<'a>], a1: &'a [rumormill::workload::set_full::Read<'a>]) -> rumormill::workload::set_full::SetHistory<'a> { <rumormill::workload::set_full::SetHistory<'a>>::new(a0, a1) }
fn f1615<'a>(a0: &rumormill::workload::set_full::SetHistory<'a>) -> rumormill::workload::set_full::SetFull { <rumormill::workload::set_full::SetHistory<'a>>::set_full(a0) }
fn f1616<'a, 'b>(a0: &'b rumormill::workload::set_full::SetHistory<'a>, a1: &'b rumormill::workload::set_full::Strict) -> impl Iterator<Item = (&'a rumormill::Value, rumormill::time::Time, rumormill::time::Time)> + 'b { <rumormill::workload::set_full::SetHistory<'a>>::acknowledged(a0, a1) }
fn f1617<'a>(a0: &rumormill::workload::set_full::SetHistory<'a>, a1: &rumormill::workload::Facts<'_>, a2: impl Fn(&rumormill::Value) -> Option<rumormill::workload::set_full::FirstTwo>) -> rumormill::workload::set_full::Strict { <rumormill::workload::set_full::SetHistory<'a>>::strict(a0, a1, a2) }
fn f1618<'a>(a0: &rumormill::workload::set_full::SetHistory<'a>, a1: &rumormill::workload::set_full::Strict, a2: &[(rumormill::NodeId, rumormill::time::Time)], a3: impl Fn(&rumormill::Value) -> Option<rumormill::workload::set_full::FirstTwo>) -> Vec<rumormill::Value> { <rumormill::workload::set_full::SetHistory<'a>>::kept(a0, a1, a2, a3) }
fn f1619(a0: rumormill::epidemic::min_fanout::Criterion, a1: &rumormill::epidemic::Answer) -> f64 { <rumormill::epidemic::min_fanout::Criterion>::failure(a0, a1) }
fn f1620(a0: &rumormill::epidemic::rumor::Mongering, a1: u64, a2: u64) -> Option<rumormill::epidemic::rumor::Mongered> { <rumormill::epidemic::rumor::Mongering>::trials(a0, a1, a2) }
fn f1621(a0: rumormill::workload::txn::model::Model, a1: rumormill::workload::txn::kind::Kind) -> bool { <rumormill::workload::txn::model::Model>::forbids(a0, a1) }
fn f1622(a0: &rumormill::workload::deliveries::Track) -> rumormill::workload::set_full::FirstTwo { <rumormill::workload::deliveries::Track>::first_two(a0) }
fn f1623(a0: &rumormill::workload::deliveries::Track, a1: rumormill::NodeId) -> bool { <rumormill::workload::deliveries::Track>::held_by(a0, a1) }
fn f1624(a0: &str, a1: &str) -> Result<rumormill::sweep::manifest::Manifest, rumormill::scenario::document::Misfit> { <rumormill::sweep::manifest::Manifest>::read(a0, a1) }
fn f1625(a0: &rumormill::sweep::manifest::Manifest) -> String { <rumormill::sweep::manifest::Manifest>::text(a0) }
fn f1626(a0: &rumormill::sweep::manifest::Manifest) -> std::ops::Range<u64> { <rumormill::sweep::manifest::Manifest>::share(a0) }
fn f1627(a0: &rumormill::sweep::manifest::Manifest) -> Result<Vec<rumormill::sweep::vary::Point>, rumormill::sweep::vary::VaryError> { <rumormill::sweep::manifest::Manifest>::points(a0) }
fn f1628(a0: &rumormill::sweep::manifest::Manifest, a1: &rumormill::sweep::manifest::Manifest) -> Vec<String> { <rumormill::sweep::manifest::Manifest>::differences_of_the_whole(a0, a1) }
fn f1629(a0: &rumormill::sweep::manifest::Manifest, a1: &rumormill::sweep::manifest::Manifest) -> Vec<String> { <rumormill::sweep::manifest::Manifest>::differences(a0, a1) }
fn f1630(a0: &rumormill::watch::recording::spread::Spread) -> bool { <rumormill::watch::recording::spread::Spread>::is_any(a0) }
fn f1631(a0: &rumormill::scenario::expect::Bound, a1: rumormill::figure::Metric) -> bool { <rumormill::scenario::expect::Bound>::holds(a0, a1) }
fn f1632(a0: &'static str, a1: impl IntoIterator<Item = Option<rumormill::time::Span>>) -> rumormill::figure::Times { <rumormill::figure::Times>::new(a0, a1) }
fn f1633(a0: &rumormill::figure::Times) -> usize { <rumormill::figure::Times>::count(a0) }
fn f1634(a0: &rumormill::figure::Times, a1: usize) -> rumormill::figure::Metric { <rumormill::figure::Times>::quantile(a0, a1) }
fn f1635(a0: &rumormill::figure::Times, a1: rumormill::time::Span) -> rumormill::figure::Metric { <rumormill::figure::Times>::within(a0, a1) }
fn f1636(a0: &rumormill::figure::Times, a1: &str) -> Option<rumormill::figure::Metric> { <rumormill::figure::Times>::named(a0, a1) }
fn f1637(a0: &rumormill::figure::Times, a1: &str) -> Option<rumormill::time::Span> { <rumormill::figure::Times>::limit(a0, a1) }
fn f1638<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: rumormill::sim::Sim<'_, N, W>, a1: std::ops::Range<rumormill::time::Time>) -> rumormill::sim::Sim<'_, N, W> { <rumormill::sim::Sim<'_, N, W>>::noting(a0, a1) }
fn f1639<'own, N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &'own mut rumormill::sim::Sim<'_, N, W>) -> &'own [rumormill::sim::Decision] { <rumormill::sim::Sim<'_, N, W>>::decisions(a0) }
fn f1640<N: rumormill::node::Node, W: rumormill::workload::Witness<rumormill::node::EventOf<N>>>(a0: &rumormill::sim::Sim<'_, N, W>) -> Vec<usize> { <rumormill::sim::Sim<'_, N, W>>::missed(a0) }
fn f1641(a0: u32, a1: impl IntoIterator<Item = rumormill::explore::Kind>) -> rumormill::explore::Bounds { <rumormill::explore::Bounds>::of(a0, a1) }
fn f1642(a0: &rumormill::scenario::expect::Bound, a1: &str, a2: rumormill::figure::Unit) -> Option<String> { <rumormill::scenario::expect::Bound>::problem(a0, a1, a2) }
fn f1643(a0: &rumormill::scenario::expect::Bound) -> Option<rumormill::time::Span> { <rumormill::scenario::expect::Bound>::span(a0) }
fn f1644<'a>(a0: &'a [rumormill::Value]) -> rumormill::watch::lanes::Lanes<'a> { <rumormill::watch::lanes::Lanes<'a>>::new(a0) }
fn f1645<'a>(a0: rumormill::watch::lanes::Lanes<'a>, a1: &rumormill::id::Members) -> String { <rumormill::watch::lanes::Lanes<'a>>::tell(a0, a1) }
fn f1646(a0: u64, a1: u64) -> rumormill::ratio::Quotient { <rumormill::ratio::Quotient>::of(a0, a1) }
fn f1647(a0: rumormill::ratio::Quotient) -> f64 { <rumormill::ratio::Quotient>::as_f64(a0) }
fn f1648(a0: impl Into<String>, a1: impl Into<String>) -> rumormill::scenario::document::Misfit { <rumormill::scenario::document::Misfit>::at(a0, a1) }
fn f1649(a0: &str, a1: &str, a2: &[&str]) -> rumormill::scenario::document::Misfit { <rumormill::scenario::document::Misfit>::word(a0, a1, a2) }
fn f1650(a0: rumormill::scenario::document::Misfit, a1: &str) -> rumormill::scenario::document::Misfit { <rumormill::scenario::document::Misfit>::below(a0, a1) }
fn f1651(a0: rumormill::scenario::document::Misfit, a1: impl Into<String>) -> rumormill::scenario::document::Misfit { <rumormill::scenario::document::Misfit>::standing(a0, a1) }
fn f1652(a0: rumormill::topology::Topology, a1: rumormill::NodeId, a2: u32) -> Vec<rumormill::NodeId> { <rumormill::topology::Topology>::neighbours(a0, a1, a2) }
fn f1653<'a>(a0: &'a dyn rumormill::run::Protocol, a1: &'a rumormill::scenario::Scenario, a2: rumormill::explore::Bounds) -> rumormill::explore::Explorer<'a> { <rumormill::explore::Explorer<'a>>::new(a0, a1, a2) }
fn f1654<'a>(a0: &rumormill::explore::Explorer<'a>) -> usize { <rumormill::explore::Explorer<'a>>::ways(a0) }
fn f1655<'a>(a0: &rumormill::explore::Explorer<'a>, a1: u32, a2: u64, a3: &dyn Fn() -> bool) -> rumormill::explore::Part { <rumormill::explore::Explorer<'a>>::part(a0, a1, a2, a3) }
fn f1656(a0: &rumormill::workload::set_full::Strict, a1: u64) -> rumormill::workload::Verdict { <rumormill::workload::set_full::Strict>::verdict(a0, a1) }
fn f1657(a0: &mut rumormill::explore::Found, a1: u32, a2: rumormill::explore::Part) { <rumormill::explore::Found>::add(a0, a1, a2) }
fn f1658(a0: &mut rumormill::explore::Found, a1: u32) { <rumormill::explore::Found>::cut_off(a0, a1) }
fn f1659(a0: &rumormill::explore::Found) -> Option<u32> { <rumormill::explore::Found>::closed(a0) }
fn f1660(a0: rumormill::explore::Found) -> rumormill::explore::Found { <rumormill::explore::Found>::as_if_whole(a0) }
fn f1661(a0: &rumormill::explore::Found) -> bool { <rumormill::explore::Found>::is_answered(a0) }
fn f1662(a0: &rumormill::explore::Found) -> bool { <rumormill::explore::Found>::is_over(a0) }
fn f1663(a0: &rumormill::explore::Found) -> Option<rumormill::explore::Empty> { <rumormill::explore::Found>::empty(a0) }
fn f1664(a0: &rumormill::explore::Found) -> bool { <rumormill::explore::Found>::is_whole(a0) }
fn f1665(a0: &rumormill::explore::Found) -> bool { <rumormill::explore::Found>::survived(a0) }
fn f1666(a0: &rumormill::explore::Found) { <rumormill::explore::Found>::assert_survived(a0) }
fn f1667<T: Copy>() -> rumormill::sim::queue::Queue<T> { <rumormill::sim::queue::Queue<T>>::new() }
fn f1668<T: Copy>(a0: &mut rumormill::sim::queue::Queue<T>, a1: rumormill::time::Time, a2: T) { <rumormill::sim::queue::Queue<T>>::push(a0, a1, a2) }
fn f1669<T: Copy>(a0: &mut rumormill::sim::queue::Queue<T>, a1: rumormill::time::Time) -> Option<(rumormill::time::Time, T)> { <rumormill::sim::queue::Queue<T>>::pop_before(a0, a1) }
fn f1670<T: Copy>(a0: &mut rumormill::sim::queue::Queue<T>) -> Option<impl Iterator<Item = T>> { <rumormill::sim::queue::Queue<T>>::new_in_view(a0) }
const _: rumormill::ratio::Rate = <rumormill::ratio::Rate>::TRUE;
fn f1671(a0: f64) -> Option<rumormill::ratio::Rate> { <rumormill::ratio::Rate>::new(a0) }
fn f1672(a0: rumormill::ratio::Rate, a1: rumormill::time::Span) -> rumormill::time::Span { <rumormill::ratio::Rate>::counted(a0, a1) }
fn f1673(a0: rumormill::ratio::Rate, a1: rumormill::time::Span) -> rumormill::time::Span { <rumormill::ratio::Rate>::takes(a0, a1) }
fn f1674<L: rumormill::sweep::folder::Line>(a0: &std::path::Path, a1: &rumormill::sweep::manifest::Manifest, a2: &[rumormill::sweep::vary::Point], a3: impl FnMut(usize, &L)) -> Result<rumormill::sweep::folder::Found, rumormill::sweep::folder::FolderError> { <rumormill::sweep::folder::Folder>::open::<L>(a0, a1, a2, a3) }
fn f1675(a0: &mut rumormill::sweep::folder::Folder, a1: &impl rumormill::sweep::folder::Line) -> Result<(), rumormill::sweep::folder::FolderError> { <rumormill::sweep::folder::Folder>::append(a0, a1) }
fn f1676(a0: &mut rumormill::sweep::folder::Folder) -> std::io::Result<()> { <rumormill::sweep::folder::Folder>::sync(a0) }
fn f1677(a0: rumormill::sweep::folder::Folder) -> Result<(), rumormill::sweep::folder::FolderError> { <rumormill::sweep::folder::Folder>::finish(a0) }
fn f1678<N>(a0: rumormill::protocol::Protocols, a1: &'static str) -> rumormill::protocol::Protocols where N: rumormill::node::Node<Workload: rumormill::workload::Workload, Config: schemars::JsonSchema> { <rumormill::protocol::Protocols>::and::<N>(a0, a1) }
fn f1679(a0: rumormill::protocol::Protocols, a1: &'static rumormill::process::Company) -> rumormill::protocol::Protocols { <rumormill::protocol::Protocols>::played_by(a0, a1) }
fn f1680<'own>(a0: &'own rumormill::protocol::Protocols, a1: &str) -> Option<&'own rumormill::protocol::Named> { <rumormill::protocol::Protocols>::find(a0, a1) }
fn f1681<'own>(a0: &'own rumormill::protocol::Protocols) -> impl Iterator<Item = &'own rumormill::protocol::Named> { <rumormill::protocol::Protocols>::iter(a0) }
fn f1682<'own>(a0: &'own rumormill::protocol::Protocols) -> impl Iterator<Item = &'own rumormill::protocol::Named> { <rumormill::protocol::Protocols>::one_for_each_workload(a0) }
fn f1683(a0: rumormill::figure::Metric) -> Option<f64> { <rumormill::figure::Metric>::as_f64(a0) }
fn f1684(a0: String) -> rumormill::sweep::table::Cell { <rumormill::sweep::table::Cell>::word(a0) }
fn f1685(a0: String) -> rumormill::sweep::table::Cell { <rumormill::sweep::table::Cell>::number(a0) }
fn f1686(a0: &mut rumormill::service::Services, a1: rumormill::service::Service, a2: u32, a3: &rumormill::service::Ask, a4: &mut rumormill::rng::Stream) -> Option<Result<rumormill::service::Answer, rumormill::node::Rejection>> { <rumormill::service::Services>::ask(a0, a1, a2, a3, a4) }
fn f1687(a0: &mut rumormill::service::Services, a1: rumormill::service::Service, a2: u32, a3: &str, a4: &mut rumormill::rng::Stream) -> Option<String> { <rumormill::service::Services>::answer(a0, a1, a2, a3, a4) }
fn f1688(a0: rumormill::sweep::shard::Shard, a1: &std::ops::Range<u64>) -> std::ops::Range<u64> { <rumormill::sweep::shard::Shard>::of(a0, a1) }
fn f1689(a0: rumormill::sweep::shard::Shard) -> u64 { <rumormill::sweep::shard::Shard>::number(a0) }
fn f1690(a0: rumormill::sweep::shard::Shard) -> u64 { <rumormill::sweep::shard::Shard>::count(a0) }
fn f1691(a0: u64) -> impl Iterator<Item = rumormill::sweep::shard::Shard> { <rumormill::sweep::shard::Shard>::all(a0) }
fn f1692(a0: &rumormill::watch::kept::Header) -> rumormill::id::Members { <rumormill::watch::kept::Header>::members(a0) }
fn f1693(a0: &rumormill::run::Stats) -> rumormill::workload::Verdict { <rumormill::run::Stats>::verdict(a0) }
fn f1694(a0: &rumormill::run::Stats) -> rumormill::ratio::Quotient { <rumormill::run::Stats>::availability(a0) }
fn f1695(a0: &rumormill::run::Stats) -> String { <rumormill::run::Stats>::line(a0) }
const _: &[rumormill::service::Service] = &<rumormill::service::Service>::ALL;
const fn f1696(a0: rumormill::service::Service) -> &'static str { <rumormill::service::Service>::name(a0) }
fn f1697(a0: &str) -> Option<rumormill::service::Service> { <rumormill::service::Service>::named(a0) }
const fn f1698(a0: rumormill::service::Service, a1: &rumormill::service::Ask) -> bool { <rumormill::service::Service>::answers(a0, a1) }
const fn f1699<T>(a0: T) -> rumormill::protocol::flood::Few<T> { <rumormill::protocol::flood::Few<T>>::one(a0) }
fn f1700<'own, S: rumormill::workload::txn::step::Store>(a0: &'own rumormill::workload::txn::step::Step<S>) -> &'own rumormill::Value { <rumormill::workload::txn::step::Step<S>>::key(a0) }
fn f1701<S: rumormill::workload::txn::step::Store>(a0: &rumormill::workload::txn::step::Step<S>, a1: &rumormill::workload::txn::step::Step<S>) -> bool { <rumormill::workload::txn::step::Step<S>>::asks_as(a0, a1) }
fn f1702(a0: rumormill::time::Time, a1: rumormill::time::Time) -> rumormill::picture::Stretch { <rumormill::picture::Stretch>::new(a0, a1) }
fn f1703(a0: &rumormill::picture::Stretch, a1: rumormill::time::Time) -> bool { <rumormill::picture::Stretch>::shows(a0, a1) }
fn f1704(a0: &rumormill::picture::Stretch, a1: rumormill::time::Time, a2: rumormill::time::Time) -> bool { <rumormill::picture::Stretch>::touches(a0, a1, a2) }
fn f1705(a0: &rumormill::picture::Stretch, a1: rumormill::time::Time) -> u32 { <rumormill::picture::Stretch>::x(a0, a1) }
fn f1706(a0: &rumormill::picture::Stretch) -> rumormill::time::Span { <rumormill::picture::Stretch>::length(a0) }
fn f1707(a0: &rumormill::picture::Stretch) -> Vec<(u32, String)> { <rumormill::picture::Stretch>::ticks(a0) }
fn f1708(a0: &rumormill::why::Instants, a1: rumormill::time::Time, a2: isize) -> rumormill::time::Time { <rumormill::why::Instants>::beside(a0, a1, a2) }
fn f1709<N: rumormill::node::Node>(a0: <N as rumormill::node::Node>::Config, a1: u64) -> rumormill::stdio::Stdio { <rumormill::stdio::Stdio>::new::<N>(a0, a1) }
fn f1710(a0: rumormill::stdio::Stdio, a1: &'static dyn rumormill::stdio::Aside) -> rumormill::stdio::Stdio { <rumormill::stdio::Stdio>::beside(a0, a1) }
fn f1711(a0: &mut rumormill::stdio::Stdio) -> rumormill::stdio::Output { <rumormill::stdio::Stdio>::take_output(a0) }
fn f1712(a0: &rumormill::stdio::Stdio) -> u64 { <rumormill::stdio::Stdio>::skipped(a0) }
fn f1713<'own>(a0: &'own rumormill::stdio::Stdio) -> Option<&'own rumormill::wire::Stranded> { <rumormill::stdio::Stdio>::stranded(a0) }
fn f1714<'own, N: rumormill::node::Node>(a0: &'own rumormill::stdio::Stdio) -> Option<&'own N> { <rumormill::stdio::Stdio>::node::<N>(a0) }
fn f1715(a0: &rumormill::stdio::Stdio) -> Option<rumormill::time::Time> { <rumormill::stdio::Stdio>::next_timer(a0) }
fn f1716(a0: &mut rumormill::stdio::Stdio, a1: rumormill::time::Time) { <rumormill::stdio::Stdio>::fire(a0, a1) }
fn f1717(a0: &mut rumormill::stdio::Stdio) { <rumormill::stdio::Stdio>::too_long(a0) }
fn f1718(a0: &mut rumormill::stdio::Stdio, a1: &[u8], a2: rumormill::time::Time) { <rumormill::stdio::Stdio>::line(a0, a1, a2) }
fn f1719<'own>(a0: &'own rumormill::epidemic::Answer, a1: u32) -> Option<&'own rumormill::epidemic::Round> { <rumormill::epidemic::Answer>::after(a0, a1) }
fn f1720<W: std::io::Write>(a0: W, a1: &rumormill::watch::trace::Header<'_>) -> rumormill::watch::trace::Tracer<W> { <rumormill::watch::trace::Tracer<W>>::new(a0, a1) }
fn f1721<W: std::io::Write>(a0: &mut rumormill::watch::trace::Tracer<W>, a1: rumormill::time::Time, a2: &str) { <rumormill::watch::trace::Tracer<W>>::result(a0, a1, a2) }
fn f1722<W: std::io::Write>(a0: rumormill::watch::trace::Tracer<W>) -> std::io::Result<W> { <rumormill::watch::trace::Tracer<W>>::finish(a0) }
fn f1723<'de>(a0: &rumormill::scenario::document::Item) -> impl serde::de::Deserializer<'de, Error = rumormill::scenario::document::Misfit> { a0 }
fn f1724<E>(a0: ()) -> impl rumormill::workload::Witness<E> { a0 }
fn f1725<N: rumormill::node::Node<Config = rumormill::protocol::counter::Config, Message = rumormill::protocol::g_set::Message, Timer = rumormill::protocol::counter::Timer, Workload: rumormill::node::Interface<Event = rumormill::workload::broadcast::Event>>>(a0: N) -> impl rumormill::protocol::rumors::Spreads { a0 }
fn f1726(a0: Option<&mut dyn rumormill::sim::Onlooker>) -> impl rumormill::sim::Onlooker { a0 }
fn f1727<T: Clone + std::fmt::Debug + std::hash::Hash + serde::ser::Serialize + serde::de::DeserializeOwned + 'static>(a0: T) -> impl rumormill::node::Data { a0 }
fn f1728<T: rumormill::node::Data>(a0: T) -> impl rumormill::wire::Payload { a0 }
fn f1729(a0: rumormill::NodeId) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::str::FromStr<Err = rumormill::id::ParseNodeError> { a0 }
fn f1730<'de>(a0: rumormill::NodeId) -> impl serde::de::Deserialize<'de> { a0 }
fn f1731(a0: rumormill::Value) -> impl Clone + Eq + From<i64> + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash { a0 }
fn f1732<'de>(a0: rumormill::Value) -> impl serde::de::Deserialize<'de> { a0 }
fn f1733(a0: rumormill::ValueSet) -> impl Clone + Default + Eq + FromIterator<rumormill::Value> + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1734<'de>(a0: rumormill::ValueSet) -> impl serde::de::Deserialize<'de> { a0 }
fn f1735(a0: rumormill::epidemic::Answer) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1736(a0: rumormill::epidemic::Method) -> impl Clone + Copy + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1737(a0: rumormill::epidemic::Mode) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1738(a0: rumormill::epidemic::NoAnswer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash { a0 }
fn f1739(a0: rumormill::epidemic::Round) -> impl Clone + Copy + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1740(a0: rumormill::epidemic::RoundsToAll) -> impl Clone + Copy + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1741(a0: rumormill::epidemic::Sender) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1742(a0: rumormill::epidemic::Setting) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1743(a0: rumormill::epidemic::estimate::Estimate) -> impl Clone + Copy + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1744(a0: rumormill::epidemic::exact::Work) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1745(a0: rumormill::epidemic::formula::MinFanout) -> impl Clone + Copy + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1746(a0: rumormill::epidemic::min_fanout::Criterion) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1747(a0: rumormill::epidemic::min_fanout::MinFanout) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1748(a0: rumormill::epidemic::monte_carlo::Refusal) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f1749(a0: rumormill::epidemic::monte_carlo::RoundsToAll) -> impl Clone + Copy + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1750(a0: rumormill::epidemic::monte_carlo::Trials) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1751(a0: rumormill::epidemic::rumor::Direction) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1752(a0: rumormill::epidemic::rumor::Interest) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1753(a0: rumormill::epidemic::rumor::Mongered) -> impl Clone + Copy + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1754(a0: rumormill::epidemic::rumor::Mongering) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1755(a0: rumormill::epidemic::rumor::Removal) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1756(a0: rumormill::explore::Bounds) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f1757<'de>(a0: rumormill::explore::Bounds) -> impl serde::de::Deserialize<'de> { a0 }
fn f1758(a0: rumormill::explore::Class) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1759<'de>(a0: rumormill::explore::Class) -> impl serde::de::Deserialize<'de> { a0 }
fn f1760(a0: rumormill::explore::Empty) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display { a0 }
fn f1761<'a>(a0: rumormill::explore::Explorer<'a>) -> impl Send + Sync { a0 }
fn f1762(a0: rumormill::explore::Failure) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1763(a0: rumormill::explore::First) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f1764<'de>(a0: rumormill::explore::First) -> impl serde::de::Deserialize<'de> { a0 }
fn f1765(a0: rumormill::explore::Found) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display { a0 }
fn f1766(a0: rumormill::explore::Kind) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash + std::str::FromStr<Err = String> { a0 }
fn f1767<'de>(a0: rumormill::explore::Kind) -> impl serde::de::Deserialize<'de> { a0 }
fn f1768(a0: rumormill::explore::OfShard<'_>) -> impl std::fmt::Display { a0 }
fn f1769<'a>(a0: rumormill::explore::OfShard<'a>) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f1770(a0: rumormill::explore::Part) -> impl Clone + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f1771<'de>(a0: rumormill::explore::Part) -> impl serde::de::Deserialize<'de> { a0 }
fn f1772(a0: rumormill::explore::Size) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display { a0 }
fn f1773(a0: rumormill::figure::Figure) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1774(a0: rumormill::figure::Metric) -> impl Clone + Copy + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display { a0 }
fn f1775(a0: rumormill::figure::Place) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1776(a0: rumormill::figure::Times) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1777(a0: rumormill::figure::Unit) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1778<C: Clone>(a0: rumormill::hash::Words<C>) -> impl Clone { a0 }
fn f1779<C: std::fmt::Debug>(a0: rumormill::hash::Words<C>) -> impl std::fmt::Debug { a0 }
fn f1780(a0: rumormill::id::ClientId) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash { a0 }
fn f1781<'de>(a0: rumormill::id::ClientId) -> impl serde::de::Deserialize<'de> { a0 }
fn f1782(a0: rumormill::id::Members) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1783(a0: rumormill::id::NodeSet) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::str::FromStr<Err = rumormill::id::ParseNodesError> { a0 }
fn f1784<'de>(a0: rumormill::id::NodeSet) -> impl serde::de::Deserialize<'de> { a0 }
fn f1785(a0: rumormill::id::ParseNodeError) -> impl Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f1786(a0: rumormill::id::ParseNodesError) -> impl Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f1787(a0: rumormill::node::Call) -> impl Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1788<'a, N: std::fmt::Debug + rumormill::node::Node>(a0: rumormill::node::Context<'a, N>) -> impl std::fmt::Debug where <N as rumormill::node::Node>::Config: std::fmt::Debug { a0 }
fn f1789<R: Eq, M: Eq, T: Eq, E: Eq>(a0: rumormill::node::Effect<R, M, T, E>) -> impl Eq { a0 }
fn f1790<R: PartialEq, M: PartialEq, T: PartialEq, E: PartialEq>(a0: rumormill::node::Effect<R, M, T, E>) -> impl PartialEq { a0 }
fn f1791<R: std::fmt::Debug, M: std::fmt::Debug, T: std::fmt::Debug, E: std::fmt::Debug>(a0: rumormill::node::Effect<R, M, T, E>) -> impl std::fmt::Debug { a0 }
fn f1792(a0: rumormill::node::ErrorCode) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1793<R: Eq, M: Eq, T: Eq>(a0: rumormill::node::Input<R, M, T>) -> impl Eq { a0 }
fn f1794<R: PartialEq, M: PartialEq, T: PartialEq>(a0: rumormill::node::Input<R, M, T>) -> impl PartialEq { a0 }
fn f1795<R: std::fmt::Debug, M: std::fmt::Debug, T: std::fmt::Debug>(a0: rumormill::node::Input<R, M, T>) -> impl std::fmt::Debug { a0 }
fn f1796<'a>(a0: rumormill::node::Neighbours<'a>) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { a0 }
fn f1797(a0: rumormill::node::Rejection) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1798<'a>(a0: rumormill::picture::Look<'a>) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { a0 }
fn f1799(a0: rumormill::picture::Scale) -> impl Clone + Copy + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1800(a0: rumormill::picture::Stretch) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1801<'a>(a0: rumormill::picture::compare::Compared<'a>) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { a0 }
fn f1802(a0: rumormill::picture::rumour::Way) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f1803<'a>(a0: rumormill::picture::run::About<'a>) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { a0 }
fn f1804(a0: rumormill::process::Body) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1805<'de>(a0: rumormill::process::Body) -> impl serde::de::Deserialize<'de> { a0 }
fn f1806(a0: rumormill::process::Company) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f1807(a0: rumormill::process::Ended) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f1808(a0: rumormill::process::Foreign) -> impl Send + Sync + rumormill::node::Interface<Request = rumormill::process::Body, Response = rumormill::process::Body, Event = ()> + rumormill::node::Node<Workload = rumormill::process::Foreign, Message = rumormill::process::Body, Durable = ()> + std::fmt::Debug { a0 }
fn f1809(a0: rumormill::process::Guard) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1810(a0: rumormill::process::Logs) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1811(a0: rumormill::process::Observed) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f1812(a0: rumormill::process::Program) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1813(a0: rumormill::process::Unfit) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f1814(a0: rumormill::process::Wire) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1815(a0: rumormill::protocol::Named) -> impl Clone + Copy + Send + Sync { a0 }
fn f1816(a0: rumormill::protocol::Protocols) -> impl Clone + Default + Send + Sync { a0 }
fn f1817(a0: rumormill::protocol::caspaxos::Acceptor) -> impl Clone + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1818<'de>(a0: rumormill::protocol::caspaxos::Acceptor) -> impl serde::de::Deserialize<'de> { a0 }
fn f1819(a0: rumormill::protocol::caspaxos::Answer) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1820<'de>(a0: rumormill::protocol::caspaxos::Answer) -> impl serde::de::Deserialize<'de> { a0 }
fn f1821(a0: rumormill::protocol::caspaxos::Ask) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1822<'de>(a0: rumormill::protocol::caspaxos::Ask) -> impl serde::de::Deserialize<'de> { a0 }
fn f1823(a0: rumormill::protocol::caspaxos::Ballot) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1824<'de>(a0: rumormill::protocol::caspaxos::Ballot) -> impl serde::de::Deserialize<'de> { a0 }
fn f1825(a0: rumormill::protocol::caspaxos::Batch) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1826<'de>(a0: rumormill::protocol::caspaxos::Batch) -> impl serde::de::Deserialize<'de> { a0 }
fn f1827(a0: rumormill::protocol::caspaxos::CasPaxos) -> impl Send + Sync + rumormill::node::Node<Config = rumormill::protocol::caspaxos::Config, Workload = rumormill::workload::lin_kv::LinKv, Message = rumormill::protocol::caspaxos::Message, Timer = rumormill::protocol::caspaxos::Timer, Durable = rumormill::protocol::caspaxos::Acceptor> + std::fmt::Debug { a0 }
fn f1828(a0: rumormill::protocol::caspaxos::Config) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1829<'de>(a0: rumormill::protocol::caspaxos::Config) -> impl serde::de::Deserialize<'de> where rumormill::protocol::caspaxos::Config: Default { a0 }
fn f1830(a0: rumormill::protocol::caspaxos::Message) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1831<'de>(a0: rumormill::protocol::caspaxos::Message) -> impl serde::de::Deserialize<'de> { a0 }
fn f1832(a0: rumormill::protocol::caspaxos::Promise) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1833<'de>(a0: rumormill::protocol::caspaxos::Promise) -> impl serde::de::Deserialize<'de> { a0 }
fn f1834(a0: rumormill::protocol::caspaxos::Proposed) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1835<'de>(a0: rumormill::protocol::caspaxos::Proposed) -> impl serde::de::Deserialize<'de> { a0 }
fn f1836(a0: rumormill::protocol::caspaxos::Register) -> impl Clone + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1837<'de>(a0: rumormill::protocol::caspaxos::Register) -> impl serde::de::Deserialize<'de> { a0 }
fn f1838(a0: rumormill::protocol::caspaxos::Submitted) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1839<'de>(a0: rumormill::protocol::caspaxos::Submitted) -> impl serde::de::Deserialize<'de> { a0 }
fn f1840(a0: rumormill::protocol::caspaxos::Timer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1841(a0: rumormill::protocol::counter::Config) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1842<'de>(a0: rumormill::protocol::counter::Config) -> impl serde::de::Deserialize<'de> where rumormill::protocol::counter::Config: Default { a0 }
fn f1843<D: Clone>(a0: rumormill::protocol::counter::Counter<D>) -> impl Clone { a0 }
fn f1844<D: Eq>(a0: rumormill::protocol::counter::Counter<D>) -> impl Eq { a0 }
fn f1845<D: PartialEq>(a0: rumormill::protocol::counter::Counter<D>) -> impl PartialEq { a0 }
fn f1846<D: rumormill::workload::counter::Deltas>(a0: rumormill::protocol::counter::Counter<D>) -> impl rumormill::node::Node<Config = rumormill::protocol::counter::Config, Workload = rumormill::workload::counter::Counter<D>, Message = rumormill::protocol::counter::Message, Timer = rumormill::protocol::counter::Timer, Durable = rumormill::protocol::counter::Disk> { a0 }
fn f1847<D: std::fmt::Debug>(a0: rumormill::protocol::counter::Counter<D>) -> impl std::fmt::Debug { a0 }
fn f1848(a0: rumormill::protocol::counter::Disk) -> impl Clone + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1849<'de>(a0: rumormill::protocol::counter::Disk) -> impl serde::de::Deserialize<'de> { a0 }
fn f1850(a0: rumormill::protocol::counter::Message) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1851<'de>(a0: rumormill::protocol::counter::Message) -> impl serde::de::Deserialize<'de> { a0 }
fn f1852(a0: rumormill::protocol::counter::Tallies) -> impl Clone + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1853<'de>(a0: rumormill::protocol::counter::Tallies) -> impl serde::de::Deserialize<'de> { a0 }
fn f1854(a0: rumormill::protocol::counter::Tally) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1855<'de>(a0: rumormill::protocol::counter::Tally) -> impl serde::de::Deserialize<'de> { a0 }
fn f1856(a0: rumormill::protocol::counter::Timer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1857(a0: rumormill::protocol::echo::Echoer) -> impl Clone + Eq + PartialEq + Send + Sync + rumormill::node::Node<Config = (), Workload = rumormill::workload::echo::Echo, Message = rumormill::protocol::echo::Message, Timer = rumormill::protocol::echo::Timer, Durable = ()> + std::fmt::Debug { a0 }
fn f1858(a0: rumormill::protocol::echo::Message) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1859<'de>(a0: rumormill::protocol::echo::Message) -> impl serde::de::Deserialize<'de> { a0 }
fn f1860(a0: rumormill::protocol::echo::Timer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1861(a0: rumormill::protocol::flood::Config) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1862<'de>(a0: rumormill::protocol::flood::Config) -> impl serde::de::Deserialize<'de> where rumormill::protocol::flood::Config: Default { a0 }
fn f1863(a0: rumormill::protocol::flood::Durable) -> impl Clone + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1864<'de>(a0: rumormill::protocol::flood::Durable) -> impl serde::de::Deserialize<'de> { a0 }
fn f1865<'de, T: serde::de::Deserialize<'de>>(a0: rumormill::protocol::flood::Few<T>) -> impl serde::de::Deserialize<'de> { a0 }
fn f1866<T>(a0: rumormill::protocol::flood::Few<T>) -> impl From<Vec<T>> + FromIterator<T> + IntoIterator<Item = T, IntoIter = std::iter::Chain<std::option::IntoIter<T>, std::vec::IntoIter<T>>> + std::ops::Deref<Target = [T]> { a0 }
fn f1867<T: Clone>(a0: rumormill::protocol::flood::Few<T>) -> impl Clone { a0 }
fn f1868<T: Eq>(a0: rumormill::protocol::flood::Few<T>) -> impl Eq { a0 }
fn f1869<T: PartialEq>(a0: rumormill::protocol::flood::Few<T>) -> impl PartialEq { a0 }
fn f1870<T: serde::ser::Serialize>(a0: rumormill::protocol::flood::Few<T>) -> impl serde::ser::Serialize { a0 }
fn f1871<T: std::fmt::Debug>(a0: rumormill::protocol::flood::Few<T>) -> impl std::fmt::Debug { a0 }
fn f1872<T: std::hash::Hash>(a0: rumormill::protocol::flood::Few<T>) -> impl std::hash::Hash { a0 }
fn f1873(a0: rumormill::protocol::flood::Flood) -> impl Clone + Eq + PartialEq + Send + Sync + rumormill::node::Node<Config = rumormill::protocol::flood::Config, Workload = rumormill::workload::broadcast::Broadcast, Message = rumormill::protocol::flood::Message, Timer = rumormill::protocol::flood::Timer, Durable = rumormill::protocol::flood::Durable> + std::fmt::Debug { a0 }
fn f1874(a0: rumormill::protocol::flood::Message) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1875<'de>(a0: rumormill::protocol::flood::Message) -> impl serde::de::Deserialize<'de> { a0 }
fn f1876(a0: rumormill::protocol::flood::Overlay) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1877<'de>(a0: rumormill::protocol::flood::Overlay) -> impl serde::de::Deserialize<'de> { a0 }
fn f1878(a0: rumormill::protocol::flood::Receipt) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1879<'de>(a0: rumormill::protocol::flood::Receipt) -> impl serde::de::Deserialize<'de> { a0 }
fn f1880(a0: rumormill::protocol::flood::Safeguard) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1881<'de>(a0: rumormill::protocol::flood::Safeguard) -> impl serde::de::Deserialize<'de> { a0 }
fn f1882(a0: rumormill::protocol::flood::Timer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1883(a0: rumormill::protocol::flood::Told) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1884<'de>(a0: rumormill::protocol::flood::Told) -> impl serde::de::Deserialize<'de> { a0 }
fn f1885(a0: rumormill::protocol::g_set::GSet) -> impl Clone + Eq + PartialEq + Send + Sync + rumormill::node::Node<Config = rumormill::protocol::counter::Config, Workload = rumormill::workload::g_set::GSet, Message = rumormill::protocol::g_set::Message, Timer = rumormill::protocol::counter::Timer, Durable = rumormill::ValueSet> + std::fmt::Debug { a0 }
fn f1886(a0: rumormill::protocol::g_set::Message) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1887<'de>(a0: rumormill::protocol::g_set::Message) -> impl serde::de::Deserialize<'de> { a0 }
fn f1888(a0: rumormill::protocol::glossary::Knob) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1889(a0: rumormill::protocol::gossip::Differ) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1890<'de>(a0: rumormill::protocol::gossip::Differ) -> impl serde::de::Deserialize<'de> { a0 }
fn f1891(a0: rumormill::protocol::gossip::Gossip) -> impl Clone + Eq + PartialEq + Send + Sync + rumormill::node::Node<Config = rumormill::protocol::counter::Config, Workload = rumormill::workload::broadcast::Broadcast, Message = rumormill::protocol::g_set::Message, Timer = rumormill::protocol::counter::Timer, Durable = rumormill::ValueSet> + std::fmt::Debug { a0 }
fn f1892(a0: rumormill::protocol::gossip::Repair) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1893<'de>(a0: rumormill::protocol::gossip::Repair) -> impl serde::de::Deserialize<'de> { a0 }
fn f1894<D: Eq>(a0: rumormill::protocol::kv_counter::KvCounter<D>) -> impl Eq { a0 }
fn f1895<D: PartialEq>(a0: rumormill::protocol::kv_counter::KvCounter<D>) -> impl PartialEq { a0 }
fn f1896<D: rumormill::workload::counter::Deltas>(a0: rumormill::protocol::kv_counter::KvCounter<D>) -> impl rumormill::node::Node<Config = (), Workload = rumormill::workload::counter::Counter<D>, Message = rumormill::protocol::kv_counter::Message, Timer = rumormill::protocol::kv_counter::Timer, Durable = ()> { a0 }
fn f1897<D: std::fmt::Debug>(a0: rumormill::protocol::kv_counter::KvCounter<D>) -> impl std::fmt::Debug { a0 }
fn f1898(a0: rumormill::protocol::kv_counter::Message) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1899<'de>(a0: rumormill::protocol::kv_counter::Message) -> impl serde::de::Deserialize<'de> { a0 }
fn f1900(a0: rumormill::protocol::kv_counter::Timer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1901(a0: rumormill::protocol::log::Log) -> impl Default + Send + Sync + rumormill::node::Node<Config = (), Workload = rumormill::workload::kafka::Kafka, Message = rumormill::protocol::log::Message, Timer = rumormill::protocol::log::Timer, Durable = ()> + std::fmt::Debug { a0 }
fn f1902(a0: rumormill::protocol::log::Message) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1903<'de>(a0: rumormill::protocol::log::Message) -> impl serde::de::Deserialize<'de> { a0 }
fn f1904(a0: rumormill::protocol::log::Timer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1905(a0: rumormill::protocol::relay::Batch) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1906<'de>(a0: rumormill::protocol::relay::Batch) -> impl serde::de::Deserialize<'de> { a0 }
fn f1907(a0: rumormill::protocol::relay::Config) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1908<'de>(a0: rumormill::protocol::relay::Config) -> impl serde::de::Deserialize<'de> where rumormill::protocol::relay::Config: Default { a0 }
fn f1909(a0: rumormill::protocol::relay::Durable) -> impl Clone + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1910<'de>(a0: rumormill::protocol::relay::Durable) -> impl serde::de::Deserialize<'de> { a0 }
fn f1911(a0: rumormill::protocol::relay::Message) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1912<'de>(a0: rumormill::protocol::relay::Message) -> impl serde::de::Deserialize<'de> { a0 }
fn f1913(a0: rumormill::protocol::relay::Relay) -> impl Clone + Eq + PartialEq + Send + Sync + rumormill::node::Node<Config = rumormill::protocol::relay::Config, Workload = rumormill::workload::broadcast::Broadcast, Message = rumormill::protocol::relay::Message, Timer = rumormill::protocol::relay::Timer, Durable = rumormill::protocol::relay::Durable> + std::fmt::Debug { a0 }
fn f1914(a0: rumormill::protocol::relay::Relayed) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1915<'de>(a0: rumormill::protocol::relay::Relayed) -> impl serde::de::Deserialize<'de> { a0 }
fn f1916(a0: rumormill::protocol::relay::Safeguard) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1917<'de>(a0: rumormill::protocol::relay::Safeguard) -> impl serde::de::Deserialize<'de> { a0 }
fn f1918(a0: rumormill::protocol::relay::Stream) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1919<'de>(a0: rumormill::protocol::relay::Stream) -> impl serde::de::Deserialize<'de> { a0 }
fn f1920(a0: rumormill::protocol::relay::Timer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1921(a0: rumormill::protocol::txn::Config) -> impl Clone + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1922<'de>(a0: rumormill::protocol::txn::Config) -> impl serde::de::Deserialize<'de> where rumormill::protocol::txn::Config: Default { a0 }
fn f1923<'de, S: rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Job<S>) -> impl serde::de::Deserialize<'de> { a0 }
fn f1924<S: Clone + rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Job<S>) -> impl Clone { a0 }
fn f1925<S: Eq + rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Job<S>) -> impl Eq { a0 }
fn f1926<S: PartialEq + rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Job<S>) -> impl PartialEq { a0 }
fn f1927<S: rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Job<S>) -> impl serde::ser::Serialize { a0 }
fn f1928<S: std::fmt::Debug + rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Job<S>) -> impl std::fmt::Debug { a0 }
fn f1929<S: std::hash::Hash + rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Job<S>) -> impl std::hash::Hash { a0 }
fn f1930<S: rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Logger<S>) -> impl rumormill::node::Node<Config = rumormill::protocol::txn::Config, Workload = rumormill::workload::txn::Txn<S>, Message = rumormill::protocol::txn::Message<S>, Timer = rumormill::protocol::txn::Timer, Durable = ()> { a0 }
fn f1931<S: std::fmt::Debug + rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Logger<S>) -> impl std::fmt::Debug { a0 }
fn f1932<'de, S: rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Message<S>) -> impl serde::de::Deserialize<'de> { a0 }
fn f1933<S: Clone + rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Message<S>) -> impl Clone { a0 }
fn f1934<S: Eq + rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Message<S>) -> impl Eq { a0 }
fn f1935<S: PartialEq + rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Message<S>) -> impl PartialEq { a0 }
fn f1936<S: rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Message<S>) -> impl serde::ser::Serialize { a0 }
fn f1937<S: std::fmt::Debug + rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Message<S>) -> impl std::fmt::Debug { a0 }
fn f1938<S: std::hash::Hash + rumormill::workload::txn::step::Store>(a0: rumormill::protocol::txn::Message<S>) -> impl std::hash::Hash { a0 }
fn f1939(a0: rumormill::protocol::txn::Timer) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1940(a0: rumormill::protocol::unique_ids::Generator) -> impl Clone + Eq + PartialEq + Send + Sync + rumormill::node::Node<Config = (), Workload = rumormill::workload::unique_ids::UniqueIds, Message = rumormill::protocol::kv_counter::Message, Timer = rumormill::protocol::kv_counter::Timer, Durable = ()> + std::fmt::Debug { a0 }
fn f1941(a0: rumormill::ratio::Chance) -> impl Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1942<'de>(a0: rumormill::ratio::Chance) -> impl serde::de::Deserialize<'de> { a0 }
fn f1943(a0: rumormill::ratio::Quotient) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1944<'de>(a0: rumormill::ratio::Quotient) -> impl serde::de::Deserialize<'de> { a0 }
fn f1945(a0: rumormill::ratio::Rate) -> impl Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1946<'de>(a0: rumormill::ratio::Rate) -> impl serde::de::Deserialize<'de> { a0 }
fn f1947(a0: rumormill::report::Overridden) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1948(a0: rumormill::report::Paint) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1949<'a>(a0: rumormill::report::Report<'a>) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f1950(a0: rumormill::report::Shown) -> impl Clone + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f1951<'de>(a0: rumormill::report::Shown) -> impl serde::de::Deserialize<'de> { a0 }
fn f1952(a0: rumormill::report::Told) -> impl Clone + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f1953<'de>(a0: rumormill::report::Told) -> impl serde::de::Deserialize<'de> { a0 }
fn f1954(a0: rumormill::report::Trouble) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f1955<'de>(a0: rumormill::report::Trouble) -> impl serde::de::Deserialize<'de> { a0 }
fn f1956(a0: rumormill::rng::Key) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1957(a0: rumormill::rng::Reseed) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1958(a0: rumormill::rng::Stream) -> impl Clone + Eq + PartialEq + Send + Sync + rumormill::rand::TryRng<Error = std::convert::Infallible> + std::fmt::Debug { a0 }
fn f1959(a0: rumormill::rng::Tally) -> impl Clone + Default + Send + Sync + std::fmt::Debug { a0 }
fn f1960(a0: rumormill::run::Drawn) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f1961(a0: rumormill::run::Judgement) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1962(a0: rumormill::run::QuietPanics) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f1963(a0: rumormill::run::Stats) -> impl Clone + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f1964(a0: rumormill::run::Summary) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f1965(a0: rumormill::run::Tallies) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f1966(a0: rumormill::scenario::Choice) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f1967<'de>(a0: rumormill::scenario::Choice) -> impl serde::de::Deserialize<'de> { a0 }
fn f1968(a0: rumormill::scenario::ExplicitOperation) -> impl Clone + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f1969<'de>(a0: rumormill::scenario::ExplicitOperation) -> impl serde::de::Deserialize<'de> { a0 }
fn f1970(a0: rumormill::scenario::Scenario) -> impl Clone + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f1971<'de>(a0: rumormill::scenario::Scenario) -> impl serde::de::Deserialize<'de> { a0 }
fn f1972(a0: rumormill::scenario::document::Document) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f1973(a0: rumormill::scenario::document::Item) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f1974(a0: rumormill::scenario::document::Misfit) -> impl Clone + Eq + PartialEq + Send + Sync + serde::de::Error + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f1975(a0: rumormill::scenario::document::Place) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1976(a0: rumormill::scenario::document::Raw) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f1977<'de>(a0: rumormill::scenario::document::Raw) -> impl serde::de::Deserialize<'de> { a0 }
fn f1978(a0: rumormill::scenario::expect::Bound) -> impl Clone + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::str::FromStr<Err = rumormill::scenario::expect::ParseBoundError> { a0 }
fn f1979(a0: rumormill::scenario::expect::Expect) -> impl Clone + Default + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f1980<'de>(a0: rumormill::scenario::expect::Expect) -> impl serde::de::Deserialize<'de> { a0 }
fn f1981(a0: rumormill::scenario::expect::ParseBoundError) -> impl Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f1982(a0: rumormill::service::Answer) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1983(a0: rumormill::service::Ask) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f1984<'de>(a0: rumormill::service::Ask) -> impl serde::de::Deserialize<'de> { a0 }
fn f1985(a0: rumormill::service::Service) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash { a0 }
fn f1986(a0: rumormill::service::Services) -> impl Clone + Default + Send + Sync + std::fmt::Debug { a0 }
fn f1987(a0: rumormill::shrink::End) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1988(a0: rumormill::shrink::Reason) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1989(a0: rumormill::shrink::Shrinker) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f1990(a0: rumormill::sim::Cause) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f1991(a0: rumormill::sim::Counters) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1992(a0: rumormill::sim::Decision) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1993(a0: rumormill::sim::Digest) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display { a0 }
fn f1994(a0: rumormill::sim::Passage) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f1995<'a>(a0: rumormill::sim::Record<'a>) -> impl Clone + Copy + std::fmt::Debug { a0 }
fn f1996<N: rumormill::node::Node>(a0: rumormill::sim::Setup<N>) -> impl Clone { a0 }
fn f1997<N: std::fmt::Debug + rumormill::node::Node>(a0: rumormill::sim::Setup<N>) -> impl std::fmt::Debug where <N as rumormill::node::Node>::Config: std::fmt::Debug { a0 }
fn f1998(a0: rumormill::sim::Several<'_>) -> impl rumormill::sim::Onlooker { a0 }
fn f1999(a0: rumormill::sim::Stop) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2000(a0: rumormill::sim::WhenBusy) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2001(a0: rumormill::sim::deviations::Decided) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f2002(a0: rumormill::sim::deviations::Deviation) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash { a0 }
fn f2003<'de>(a0: rumormill::sim::deviations::Deviation) -> impl serde::de::Deserialize<'de> { a0 }
fn f2004(a0: rumormill::sim::deviations::Late) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2005<'de>(a0: rumormill::sim::deviations::Late) -> impl serde::de::Deserialize<'de> { a0 }
fn f2006(a0: rumormill::sim::deviations::ParseWhenError) -> impl Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f2007(a0: rumormill::sim::deviations::Sent) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2008<'de>(a0: rumormill::sim::deviations::Sent) -> impl serde::de::Deserialize<'de> { a0 }
fn f2009(a0: rumormill::sim::deviations::Side) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f2010(a0: rumormill::sim::deviations::Spell) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2011<'de>(a0: rumormill::sim::deviations::Spell) -> impl serde::de::Deserialize<'de> { a0 }
fn f2012(a0: rumormill::sim::deviations::What) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f2013(a0: rumormill::sim::deviations::When) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::str::FromStr<Err = rumormill::sim::deviations::ParseWhenError> { a0 }
fn f2014<'de>(a0: rumormill::sim::deviations::When) -> impl serde::de::Deserialize<'de> { a0 }
fn f2015(a0: rumormill::sim::deviations::Whence) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash { a0 }
fn f2016(a0: rumormill::sim::fault::DrawnPartition) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2017<'de>(a0: rumormill::sim::fault::DrawnPartition) -> impl serde::de::Deserialize<'de> { a0 }
fn f2018(a0: rumormill::sim::fault::Fault) -> impl Clone + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2019<'de>(a0: rumormill::sim::fault::Fault) -> impl serde::de::Deserialize<'de> { a0 }
fn f2020(a0: rumormill::sim::fault::FaultKind) -> impl Clone + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2021<'de>(a0: rumormill::sim::fault::FaultKind) -> impl serde::de::Deserialize<'de> { a0 }
fn f2022(a0: rumormill::sim::fault::Group) -> impl Clone + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2023<'de>(a0: rumormill::sim::fault::Group) -> impl serde::de::Deserialize<'de> { a0 }
fn f2024(a0: rumormill::sim::fault::Nemesis) -> impl Clone + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2025<'de>(a0: rumormill::sim::fault::Nemesis) -> impl serde::de::Deserialize<'de> { a0 }
fn f2026(a0: rumormill::sim::fault::NemesisKind) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2027<'de>(a0: rumormill::sim::fault::NemesisKind) -> impl serde::de::Deserialize<'de> { a0 }
fn f2028(a0: rumormill::sim::fault::Partition) -> impl Clone + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2029<'de>(a0: rumormill::sim::fault::Partition) -> impl serde::de::Deserialize<'de> { a0 }
fn f2030(a0: rumormill::sim::fault::Skew) -> impl Clone + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2031<'de>(a0: rumormill::sim::fault::Skew) -> impl serde::de::Deserialize<'de> { a0 }
fn f2032(a0: rumormill::sim::network::Latency) -> impl Clone + Copy + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2033<'de>(a0: rumormill::sim::network::Latency) -> impl serde::de::Deserialize<'de> { a0 }
fn f2034(a0: rumormill::sim::network::LinkChange) -> impl Clone + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2035<'de>(a0: rumormill::sim::network::LinkChange) -> impl serde::de::Deserialize<'de> { a0 }
fn f2036(a0: rumormill::sim::network::NetworkConfig) -> impl Clone + Default + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2037<'de>(a0: rumormill::sim::network::NetworkConfig) -> impl serde::de::Deserialize<'de> where rumormill::sim::network::NetworkConfig: Default { a0 }
fn f2038(a0: rumormill::sim::network::Order) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2039<'de>(a0: rumormill::sim::network::Order) -> impl serde::de::Deserialize<'de> { a0 }
fn f2040(a0: rumormill::sim::network::Profile) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2041<'de>(a0: rumormill::sim::network::Profile) -> impl serde::de::Deserialize<'de> { a0 }
fn f2042<T: Copy>(a0: rumormill::sim::queue::Queue<T>) -> impl Default { a0 }
fn f2043<T: std::fmt::Debug>(a0: rumormill::sim::queue::Queue<T>) -> impl std::fmt::Debug { a0 }
fn f2044<N: std::fmt::Debug + rumormill::node::Node>(a0: rumormill::solo::Solo<N>) -> impl std::fmt::Debug where <N as rumormill::node::Node>::Config: std::fmt::Debug, <N as rumormill::node::Node>::Timer: std::fmt::Debug { a0 }
fn f2045(a0: rumormill::stdio::Failure) -> impl From<rumormill::wire::Stranded> + From<std::io::Error> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f2046(a0: rumormill::stdio::Output) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2047(a0: rumormill::strategy::Storm) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f2048(a0: rumormill::strategy::StormTree) -> impl Send + Sync + proptest::strategy::ValueTree<Value = rumormill::strategy::Storm> + std::fmt::Debug { a0 }
fn f2049(a0: rumormill::strategy::Storms) -> impl Send + Sync + proptest::strategy::Strategy<Tree = rumormill::strategy::StormTree, Value = rumormill::strategy::Storm> + std::fmt::Debug { a0 }
fn f2050(a0: rumormill::svg::Anchor) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2051(a0: rumormill::svg::Drawing) -> impl Clone + Default + Send + Sync + std::fmt::Debug { a0 }
fn f2052(a0: rumormill::sweep::Rate) -> impl Clone + Copy + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display { a0 }
fn f2053(a0: rumormill::sweep::SeedOutcome) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2054(a0: rumormill::sweep::Tally) -> impl Clone + Default + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2055(a0: rumormill::sweep::columns::Column) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2056(a0: rumormill::sweep::columns::Quantiles) -> impl Clone + Copy + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2057(a0: rumormill::sweep::compare::Change) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2058(a0: rumormill::sweep::compare::Comparison) -> impl Clone + Default + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2059(a0: rumormill::sweep::compare::Side) -> impl Clone + Default + Send + Sync + std::fmt::Debug { a0 }
fn f2060<'a>(a0: rumormill::sweep::findings::Findings<'a>) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f2061(a0: rumormill::sweep::findings::Kept) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2062(a0: rumormill::sweep::folder::Folder) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f2063(a0: rumormill::sweep::folder::FolderError) -> impl From<rumormill::scenario::document::Misfit> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f2064(a0: rumormill::sweep::folder::Found) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f2065(a0: rumormill::sweep::manifest::Manifest) -> impl Clone + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2066<'de>(a0: rumormill::sweep::manifest::Manifest) -> impl serde::de::Deserialize<'de> { a0 }
fn f2067(a0: rumormill::sweep::merge::MergeError) -> impl From<rumormill::sweep::folder::FolderError> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f2068(a0: rumormill::sweep::merge::Merged) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2069(a0: rumormill::sweep::merge::Part) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f2070(a0: rumormill::sweep::run_line::RunLine) -> impl Clone + PartialEq + Send + Sync + rumormill::sweep::folder::Line + std::fmt::Debug { a0 }
fn f2071(a0: rumormill::sweep::shard::Shard) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::str::FromStr<Err = rumormill::sweep::shard::ShardError> { a0 }
fn f2072<'de>(a0: rumormill::sweep::shard::Shard) -> impl serde::de::Deserialize<'de> { a0 }
fn f2073(a0: rumormill::sweep::shard::ShardError) -> impl Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f2074(a0: rumormill::sweep::survey::First) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2075(a0: rumormill::sweep::survey::Kind) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2076(a0: rumormill::sweep::survey::Row) -> impl Clone + Default + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2077(a0: rumormill::sweep::survey::Survey) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2078(a0: rumormill::sweep::table::Cell) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2079(a0: rumormill::sweep::table::Table) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2080(a0: rumormill::sweep::vary::Point) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::fmt::Display { a0 }
fn f2081(a0: rumormill::sweep::vary::Vary) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::str::FromStr<Err = rumormill::sweep::vary::VaryError> { a0 }
fn f2082<'de>(a0: rumormill::sweep::vary::Vary) -> impl serde::de::Deserialize<'de> { a0 }
fn f2083(a0: rumormill::sweep::vary::VaryError) -> impl Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f2084(a0: rumormill::time::Offset) -> impl Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::str::FromStr<Err = rumormill::time::ParseSpanError> { a0 }
fn f2085<'de>(a0: rumormill::time::Offset) -> impl serde::de::Deserialize<'de> { a0 }
fn f2086(a0: rumormill::time::ParseSpanError) -> impl Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f2087(a0: rumormill::time::Span) -> impl Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::ops::Add<Output = rumormill::time::Span> + std::str::FromStr<Err = rumormill::time::ParseSpanError> { a0 }
fn f2088<'de>(a0: rumormill::time::Span) -> impl serde::de::Deserialize<'de> { a0 }
fn f2089(a0: rumormill::time::Time) -> impl Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::ops::Add<rumormill::time::Offset, Output = rumormill::time::Time> + std::ops::Add<rumormill::time::Span, Output = rumormill::time::Time> + std::ops::Sub<Output = rumormill::time::Span> + std::str::FromStr<Err = rumormill::time::ParseSpanError> { a0 }
fn f2090<'de>(a0: rumormill::time::Time) -> impl serde::de::Deserialize<'de> { a0 }
fn f2091(a0: rumormill::topology::Layout) -> impl Clone + Default + Send + Sync + std::fmt::Debug { a0 }
fn f2092(a0: rumormill::topology::Topology) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2093<'de>(a0: rumormill::topology::Topology) -> impl serde::de::Deserialize<'de> { a0 }
fn f2094(a0: rumormill::value::ValueError) -> impl Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f2095(a0: rumormill::value::ValueList) -> impl Clone + Default + Eq + FromIterator<rumormill::Value> + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2096<'de>(a0: rumormill::value::ValueList) -> impl serde::de::Deserialize<'de> { a0 }
fn f2097(a0: rumormill::watch::disks::Disks<'_>) -> impl rumormill::sim::Onlooker { a0 }
fn f2098<'a>(a0: rumormill::watch::disks::Disks<'a>) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f2099<W: std::io::Write>(a0: rumormill::watch::export::Exporter<W>) -> impl rumormill::sim::Onlooker { a0 }
fn f2100(a0: rumormill::watch::export::Format) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2101(a0: rumormill::watch::export::Part) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f2102(a0: rumormill::watch::export::Unwritten) -> impl From<std::io::Error> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f2103(a0: rumormill::watch::kept::Header) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2104<'de>(a0: rumormill::watch::kept::Header) -> impl serde::de::Deserialize<'de> { a0 }
fn f2105(a0: rumormill::watch::kept::Kept) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2106(a0: rumormill::watch::kept::Unreadable) -> impl From<std::io::Error> + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f2107(a0: rumormill::watch::lanes::Lanes<'_>) -> impl rumormill::sim::Onlooker { a0 }
fn f2108<'a>(a0: rumormill::watch::lanes::Lanes<'a>) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f2109(a0: rumormill::watch::recording::How) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2110(a0: rumormill::watch::recording::Life) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2111(a0: rumormill::watch::recording::Message) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2112(a0: rumormill::watch::recording::Names) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2113(a0: rumormill::watch::recording::News) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2114(a0: rumormill::watch::recording::Operation) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2115(a0: rumormill::watch::recording::Outcome) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2116(a0: rumormill::watch::recording::Recorder) -> impl Send + Sync + rumormill::sim::Onlooker + std::fmt::Debug { a0 }
fn f2117(a0: rumormill::watch::recording::Recording) -> impl Clone + Default + Send + Sync + std::fmt::Debug { a0 }
fn f2118(a0: rumormill::watch::recording::Spell) -> impl Clone + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2119(a0: rumormill::watch::recording::Texts) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2120(a0: rumormill::watch::recording::spread::Course) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2121(a0: rumormill::watch::recording::spread::Spread) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2122(a0: rumormill::watch::recording::spread::Stale) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2123<'a>(a0: rumormill::watch::trace::Header<'a>) -> impl Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2124<W: std::fmt::Debug + std::io::Write>(a0: rumormill::watch::trace::Tracer<W>) -> impl std::fmt::Debug { a0 }
fn f2125<W: std::io::Write>(a0: rumormill::watch::trace::Tracer<W>) -> impl rumormill::sim::Onlooker { a0 }
fn f2126<W: std::fmt::Debug + std::io::Write>(a0: rumormill::watch::transcript::Transcript<W>) -> impl std::fmt::Debug { a0 }
fn f2127<W: std::io::Write>(a0: rumormill::watch::transcript::Transcript<W>) -> impl rumormill::sim::Onlooker { a0 }
fn f2128(a0: rumormill::watch::transcript::Window) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2129(a0: rumormill::why::Curve) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2130(a0: rumormill::why::Decided) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2131(a0: rumormill::why::Effort) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2132(a0: rumormill::why::Fate) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2133(a0: rumormill::why::Instants) -> impl Clone + Default + Eq + PartialEq + Send + Sync + rumormill::sim::Onlooker + std::fmt::Debug { a0 }
fn f2134(a0: rumormill::why::Point) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2135(a0: rumormill::wire::DecodeError) -> impl Clone + Eq + From<serde_json::error::Error> + PartialEq + Send + Sync + serde::de::Error + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f2136<'a>(a0: rumormill::wire::Envelope<'a>) -> impl Clone + Copy + Send + Sync + std::fmt::Debug { a0 }
fn f2137<'a>(a0: rumormill::wire::Line<'a>) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f2138(a0: rumormill::wire::Seen) -> impl Clone + Copy + Default + Send + Sync + std::fmt::Debug { a0 }
fn f2139(a0: rumormill::wire::Stranded) -> impl Clone + Eq + PartialEq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display { a0 }
fn f2140(a0: rumormill::workload::Effects) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f2141<Q: Clone, A: Clone>(a0: rumormill::workload::Entry<Q, A>) -> impl Clone { a0 }
fn f2142<Q: Eq, A: Eq>(a0: rumormill::workload::Entry<Q, A>) -> impl Eq { a0 }
fn f2143<Q: PartialEq, A: PartialEq>(a0: rumormill::workload::Entry<Q, A>) -> impl PartialEq { a0 }
fn f2144<Q: std::fmt::Debug, A: std::fmt::Debug>(a0: rumormill::workload::Entry<Q, A>) -> impl std::fmt::Debug { a0 }
fn f2145<Q: std::hash::Hash, A: std::hash::Hash>(a0: rumormill::workload::Entry<Q, A>) -> impl std::hash::Hash { a0 }
fn f2146<'a>(a0: rumormill::workload::Facts<'a>) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f2147<Q: Clone, A: Clone>(a0: rumormill::workload::Heard<Q, A>) -> impl Clone { a0 }
fn f2148<Q: Eq, A: Eq>(a0: rumormill::workload::Heard<Q, A>) -> impl Eq { a0 }
fn f2149<Q: PartialEq, A: PartialEq>(a0: rumormill::workload::Heard<Q, A>) -> impl PartialEq { a0 }
fn f2150<Q: std::fmt::Debug, A: std::fmt::Debug>(a0: rumormill::workload::Heard<Q, A>) -> impl std::fmt::Debug { a0 }
fn f2151<F: Clone>(a0: rumormill::workload::Judged<F>) -> impl Clone { a0 }
fn f2152<F: std::fmt::Debug>(a0: rumormill::workload::Judged<F>) -> impl std::fmt::Debug { a0 }
fn f2153<Q: Clone>(a0: rumormill::workload::Operation<Q>) -> impl Clone { a0 }
fn f2154<Q: Eq>(a0: rumormill::workload::Operation<Q>) -> impl Eq { a0 }
fn f2155<Q: PartialEq>(a0: rumormill::workload::Operation<Q>) -> impl PartialEq { a0 }
fn f2156<Q: std::fmt::Debug>(a0: rumormill::workload::Operation<Q>) -> impl std::fmt::Debug { a0 }
fn f2157<Q: std::hash::Hash>(a0: rumormill::workload::Operation<Q>) -> impl std::hash::Hash { a0 }
fn f2158<A: Clone>(a0: rumormill::workload::Outcome<A>) -> impl Clone { a0 }
fn f2159<A: Eq>(a0: rumormill::workload::Outcome<A>) -> impl Eq { a0 }
fn f2160<A: PartialEq>(a0: rumormill::workload::Outcome<A>) -> impl PartialEq { a0 }
fn f2161<A: std::fmt::Debug>(a0: rumormill::workload::Outcome<A>) -> impl std::fmt::Debug { a0 }
fn f2162<A: std::hash::Hash>(a0: rumormill::workload::Outcome<A>) -> impl std::hash::Hash { a0 }
fn f2163(a0: rumormill::workload::Phase) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f2164(a0: rumormill::workload::Problem) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2165(a0: rumormill::workload::Reason) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f2166(a0: rumormill::workload::Stamp) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f2167(a0: rumormill::workload::Trouble) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash { a0 }
fn f2168(a0: rumormill::workload::Verdict) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash { a0 }
fn f2169<'de>(a0: rumormill::workload::Verdict) -> impl serde::de::Deserialize<'de> { a0 }
fn f2170(a0: rumormill::workload::broadcast::Broadcast) -> impl Clone + Copy + Send + Sync + rumormill::node::Interface<Request = rumormill::workload::broadcast::Request, Response = rumormill::workload::broadcast::Response, Event = rumormill::workload::broadcast::Event> + rumormill::workload::Workload<Config = rumormill::workload::load::Load, Witness = rumormill::workload::deliveries::Deliveries, Figures = rumormill::workload::broadcast::Figures> + std::fmt::Debug { a0 }
fn f2171(a0: rumormill::workload::broadcast::Event) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2172<'de>(a0: rumormill::workload::broadcast::Event) -> impl serde::de::Deserialize<'de> { a0 }
fn f2173(a0: rumormill::workload::broadcast::Figures) -> impl Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2174(a0: rumormill::workload::broadcast::Request) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2175<'de>(a0: rumormill::workload::broadcast::Request) -> impl serde::de::Deserialize<'de> { a0 }
fn f2176(a0: rumormill::workload::broadcast::Response) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2177<'de>(a0: rumormill::workload::broadcast::Response) -> impl serde::de::Deserialize<'de> { a0 }
fn f2178(a0: rumormill::workload::counter::Any) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + rumormill::workload::counter::Deltas + std::fmt::Debug { a0 }
fn f2179<D: Clone>(a0: rumormill::workload::counter::Counter<D>) -> impl Clone { a0 }
fn f2180<D: Copy>(a0: rumormill::workload::counter::Counter<D>) -> impl Copy { a0 }
fn f2181<D: rumormill::workload::counter::Deltas>(a0: rumormill::workload::counter::Counter<D>) -> impl rumormill::node::Interface<Request = rumormill::workload::counter::Request, Response = rumormill::workload::counter::Response, Event = rumormill::workload::counter::Event> + rumormill::workload::Workload<Config = rumormill::workload::load::Load, Witness = rumormill::workload::counter::ledger::Ledger, Figures = rumormill::workload::counter::Figures> { a0 }
fn f2182<D: std::fmt::Debug>(a0: rumormill::workload::counter::Counter<D>) -> impl std::fmt::Debug { a0 }
fn f2183(a0: rumormill::workload::counter::Event) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2184<'de>(a0: rumormill::workload::counter::Event) -> impl serde::de::Deserialize<'de> { a0 }
fn f2185(a0: rumormill::workload::counter::Figures) -> impl Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2186(a0: rumormill::workload::counter::Growing) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + rumormill::workload::counter::Deltas + std::fmt::Debug { a0 }
fn f2187(a0: rumormill::workload::counter::Request) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2188<'de>(a0: rumormill::workload::counter::Request) -> impl serde::de::Deserialize<'de> { a0 }
fn f2189(a0: rumormill::workload::counter::Response) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2190<'de>(a0: rumormill::workload::counter::Response) -> impl serde::de::Deserialize<'de> { a0 }
fn f2191(a0: rumormill::workload::counter::Slot) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2192<'de>(a0: rumormill::workload::counter::Slot) -> impl serde::de::Deserialize<'de> { a0 }
fn f2193(a0: rumormill::workload::counter::ledger::Ledger) -> impl Clone + Send + Sync + rumormill::workload::Witness<rumormill::workload::counter::Event> + std::fmt::Debug { a0 }
fn f2194(a0: rumormill::workload::counter::sums::Sums) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2195(a0: rumormill::workload::deliveries::Deliveries) -> impl Clone + Send + Sync + rumormill::workload::Witness<rumormill::workload::broadcast::Event> + std::fmt::Debug { a0 }
fn f2196(a0: rumormill::workload::deliveries::Track) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f2197(a0: rumormill::workload::echo::Echo) -> impl Clone + Copy + Send + Sync + rumormill::node::Interface<Request = rumormill::workload::echo::Request, Response = rumormill::workload::echo::Response, Event = rumormill::workload::echo::Event> + rumormill::workload::Workload<Config = rumormill::workload::load::Load, Witness = (), Figures = rumormill::workload::echo::Figures> + std::fmt::Debug { a0 }
fn f2198(a0: rumormill::workload::echo::Event) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2199<'de>(a0: rumormill::workload::echo::Event) -> impl serde::de::Deserialize<'de> { a0 }
fn f2200(a0: rumormill::workload::echo::Figures) -> impl Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2201(a0: rumormill::workload::echo::Request) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2202<'de>(a0: rumormill::workload::echo::Request) -> impl serde::de::Deserialize<'de> { a0 }
fn f2203(a0: rumormill::workload::echo::Response) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2204<'de>(a0: rumormill::workload::echo::Response) -> impl serde::de::Deserialize<'de> { a0 }
fn f2205(a0: rumormill::workload::g_set::GSet) -> impl Clone + Copy + Send + Sync + rumormill::node::Interface<Request = rumormill::workload::g_set::Request, Response = rumormill::workload::g_set::Response, Event = rumormill::workload::broadcast::Event> + rumormill::workload::Workload<Config = rumormill::workload::load::Load, Witness = rumormill::workload::deliveries::Deliveries, Figures = rumormill::workload::broadcast::Figures> + std::fmt::Debug { a0 }
fn f2206(a0: rumormill::workload::g_set::Request) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2207<'de>(a0: rumormill::workload::g_set::Request) -> impl serde::de::Deserialize<'de> { a0 }
fn f2208(a0: rumormill::workload::g_set::Response) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2209<'de>(a0: rumormill::workload::g_set::Response) -> impl serde::de::Deserialize<'de> { a0 }
fn f2210(a0: rumormill::workload::kafka::Event) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2211<'de>(a0: rumormill::workload::kafka::Event) -> impl serde::de::Deserialize<'de> { a0 }
fn f2212(a0: rumormill::workload::kafka::Figures) -> impl Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2213(a0: rumormill::workload::kafka::Kafka) -> impl Clone + Copy + Send + Sync + rumormill::node::Interface<Request = rumormill::workload::kafka::Request, Response = rumormill::workload::kafka::Response, Event = rumormill::workload::kafka::Event> + rumormill::workload::Workload<Config = rumormill::workload::kafka::Knobs, Witness = (), Figures = rumormill::workload::kafka::Figures> + std::fmt::Debug { a0 }
fn f2214(a0: rumormill::workload::kafka::Knobs) -> impl AsRef<rumormill::workload::load::Load> + Clone + Default + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2215<'de>(a0: rumormill::workload::kafka::Knobs) -> impl serde::de::Deserialize<'de> { a0 }
fn f2216(a0: rumormill::workload::kafka::Request) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2217<'de>(a0: rumormill::workload::kafka::Request) -> impl serde::de::Deserialize<'de> { a0 }
fn f2218(a0: rumormill::workload::kafka::Response) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2219<'de>(a0: rumormill::workload::kafka::Response) -> impl serde::de::Deserialize<'de> { a0 }
fn f2220(a0: rumormill::workload::lin_kv::Event) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2221<'de>(a0: rumormill::workload::lin_kv::Event) -> impl serde::de::Deserialize<'de> { a0 }
fn f2222(a0: rumormill::workload::lin_kv::Figures) -> impl Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2223(a0: rumormill::workload::lin_kv::LinKv) -> impl Clone + Copy + Send + Sync + rumormill::node::Interface<Request = rumormill::workload::lin_kv::Request, Response = rumormill::workload::lin_kv::Response, Event = rumormill::workload::lin_kv::Event> + rumormill::workload::Workload<Config = rumormill::workload::load::Load, Witness = (), Figures = rumormill::workload::lin_kv::Figures> + std::fmt::Debug { a0 }
fn f2224(a0: rumormill::workload::lin_kv::Request) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2225<'de>(a0: rumormill::workload::lin_kv::Request) -> impl serde::de::Deserialize<'de> { a0 }
fn f2226(a0: rumormill::workload::lin_kv::Response) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2227<'de>(a0: rumormill::workload::lin_kv::Response) -> impl serde::de::Deserialize<'de> { a0 }
fn f2228(a0: rumormill::workload::load::Load) -> impl AsRef<rumormill::workload::load::Load> + Clone + Default + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2229<'de>(a0: rumormill::workload::load::Load) -> impl serde::de::Deserialize<'de> where rumormill::workload::load::Load: Default { a0 }
fn f2230(a0: rumormill::workload::load::Turns) -> impl Clone + Copy + Default + Eq + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2231<'de>(a0: rumormill::workload::load::Turns) -> impl serde::de::Deserialize<'de> { a0 }
fn f2232<'a>(a0: rumormill::workload::set_full::Add<'a>) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f2233(a0: rumormill::workload::set_full::FirstTwo) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2234<'a>(a0: rumormill::workload::set_full::Read<'a>) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f2235(a0: rumormill::workload::set_full::SetFull) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2236<'a>(a0: rumormill::workload::set_full::SetHistory<'a>) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f2237(a0: rumormill::workload::set_full::Stale) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2238(a0: rumormill::workload::set_full::Strict) -> impl Clone + Default + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2239(a0: rumormill::workload::time_to_all::Arrivals) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f2240(a0: rumormill::workload::time_to_all::ToAll) -> impl Clone + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2241(a0: rumormill::workload::time_to_all::Uptimes) -> impl Clone + Default + Send + Sync + std::fmt::Debug { a0 }
fn f2242(a0: rumormill::workload::txn::Event) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2243<'de>(a0: rumormill::workload::txn::Event) -> impl serde::de::Deserialize<'de> { a0 }
fn f2244<'de, S: rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Request<S>) -> impl serde::de::Deserialize<'de> { a0 }
fn f2245<S: Clone + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Request<S>) -> impl Clone { a0 }
fn f2246<S: Eq + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Request<S>) -> impl Eq { a0 }
fn f2247<S: PartialEq + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Request<S>) -> impl PartialEq { a0 }
fn f2248<S: rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Request<S>) -> impl serde::ser::Serialize { a0 }
fn f2249<S: std::fmt::Debug + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Request<S>) -> impl std::fmt::Debug { a0 }
fn f2250<S: std::hash::Hash + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Request<S>) -> impl std::hash::Hash { a0 }
fn f2251<'de, S: rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Response<S>) -> impl serde::de::Deserialize<'de> { a0 }
fn f2252<S: Clone + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Response<S>) -> impl Clone { a0 }
fn f2253<S: Eq + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Response<S>) -> impl Eq { a0 }
fn f2254<S: PartialEq + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Response<S>) -> impl PartialEq { a0 }
fn f2255<S: rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Response<S>) -> impl serde::ser::Serialize { a0 }
fn f2256<S: std::fmt::Debug + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Response<S>) -> impl std::fmt::Debug { a0 }
fn f2257<S: std::hash::Hash + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Response<S>) -> impl std::hash::Hash { a0 }
fn f2258<S: Clone>(a0: rumormill::workload::txn::Txn<S>) -> impl Clone { a0 }
fn f2259<S: Copy>(a0: rumormill::workload::txn::Txn<S>) -> impl Copy { a0 }
fn f2260<S: rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::Txn<S>) -> impl rumormill::node::Interface<Request = rumormill::workload::txn::Request<S>, Response = rumormill::workload::txn::Response<S>, Event = rumormill::workload::txn::Event> + rumormill::workload::Workload<Config = rumormill::workload::txn::config::Config, Witness = (), Figures = rumormill::workload::txn::results::Figures<S>> { a0 }
fn f2261<S: std::fmt::Debug>(a0: rumormill::workload::txn::Txn<S>) -> impl std::fmt::Debug { a0 }
fn f2262(a0: rumormill::workload::txn::append::Lists) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + rumormill::workload::txn::step::Store<Held = Vec<rumormill::Value>> + std::fmt::Debug + std::hash::Hash { a0 }
fn f2263(a0: rumormill::workload::txn::config::Config) -> impl AsRef<rumormill::workload::load::Load> + Clone + Default + PartialEq + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2264<'de>(a0: rumormill::workload::txn::config::Config) -> impl serde::de::Deserialize<'de> { a0 }
fn f2265<'a>(a0: rumormill::workload::txn::evidence::Evidence<'a>) -> impl Clone + Default + Send + Sync + std::fmt::Debug { a0 }
fn f2266(a0: rumormill::workload::txn::evidence::Rigour) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f2267<'a, S: Clone + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::history::History<'a, S>) -> impl Clone { a0 }
fn f2268<'a, S: std::fmt::Debug + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::history::History<'a, S>) -> impl std::fmt::Debug { a0 }
fn f2269(a0: rumormill::workload::txn::kind::Kind) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash { a0 }
fn f2270(a0: rumormill::workload::txn::kind::Shape) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f2271(a0: rumormill::workload::txn::kind::Tie) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f2272(a0: rumormill::workload::txn::model::Model) -> impl Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + schemars::JsonSchema + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2273<'de>(a0: rumormill::workload::txn::model::Model) -> impl serde::de::Deserialize<'de> { a0 }
fn f2274(a0: rumormill::workload::txn::register::Registers) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + rumormill::workload::txn::step::Store<Held = rumormill::Value> + std::fmt::Debug + std::hash::Hash { a0 }
fn f2275<S: Clone + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::results::Figures<S>) -> impl Clone { a0 }
fn f2276<S: rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::results::Figures<S>) -> impl serde::ser::Serialize { a0 }
fn f2277<S: std::fmt::Debug + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::results::Figures<S>) -> impl std::fmt::Debug { a0 }
fn f2278<S: Clone + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::serial::Serial<S>) -> impl Clone where <S as rumormill::workload::txn::step::Store>::Held: Clone { a0 }
fn f2279<S: Eq + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::serial::Serial<S>) -> impl Eq where <S as rumormill::workload::txn::step::Store>::Held: Eq { a0 }
fn f2280<S: PartialEq + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::serial::Serial<S>) -> impl PartialEq where <S as rumormill::workload::txn::step::Store>::Held: PartialEq { a0 }
fn f2281<S: rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::serial::Serial<S>) -> impl Default { a0 }
fn f2282<S: std::fmt::Debug + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::serial::Serial<S>) -> impl std::fmt::Debug where <S as rumormill::workload::txn::step::Store>::Held: std::fmt::Debug { a0 }
fn f2283<'de, S: rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::step::Step<S>) -> impl serde::de::Deserialize<'de> { a0 }
fn f2284<S: Clone + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::step::Step<S>) -> impl Clone where <S as rumormill::workload::txn::step::Store>::Held: Clone { a0 }
fn f2285<S: Eq + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::step::Step<S>) -> impl Eq where <S as rumormill::workload::txn::step::Store>::Held: Eq { a0 }
fn f2286<S: PartialEq + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::step::Step<S>) -> impl PartialEq where <S as rumormill::workload::txn::step::Store>::Held: PartialEq { a0 }
fn f2287<S: rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::step::Step<S>) -> impl serde::ser::Serialize + std::fmt::Display { a0 }
fn f2288<S: std::fmt::Debug + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::step::Step<S>) -> impl std::fmt::Debug where <S as rumormill::workload::txn::step::Store>::Held: std::fmt::Debug { a0 }
fn f2289<S: std::hash::Hash + rumormill::workload::txn::step::Store>(a0: rumormill::workload::txn::step::Step<S>) -> impl std::hash::Hash where <S as rumormill::workload::txn::step::Store>::Held: std::hash::Hash { a0 }
fn f2290(a0: rumormill::workload::unique_ids::Event) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2291<'de>(a0: rumormill::workload::unique_ids::Event) -> impl serde::de::Deserialize<'de> { a0 }
fn f2292(a0: rumormill::workload::unique_ids::Figures) -> impl Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug { a0 }
fn f2293(a0: rumormill::workload::unique_ids::Request) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2294<'de>(a0: rumormill::workload::unique_ids::Request) -> impl serde::de::Deserialize<'de> { a0 }
fn f2295(a0: rumormill::workload::unique_ids::Response) -> impl Clone + Eq + PartialEq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash { a0 }
fn f2296<'de>(a0: rumormill::workload::unique_ids::Response) -> impl serde::de::Deserialize<'de> { a0 }
fn f2297(a0: rumormill::workload::unique_ids::UniqueIds) -> impl Clone + Copy + Send + Sync + rumormill::node::Interface<Request = rumormill::workload::unique_ids::Request, Response = rumormill::workload::unique_ids::Response, Event = rumormill::workload::unique_ids::Event> + rumormill::workload::Workload<Config = rumormill::workload::load::Load, Witness = (), Figures = rumormill::workload::unique_ids::Figures> + std::fmt::Debug { a0 }
fn f2298(a0: &mut rumormill::epidemic::answer::Answer) { let _: &mut rumormill::epidemic::Answer = a0; }
fn f2299(a0: &mut rumormill::epidemic::answer::Round) { let _: &mut rumormill::epidemic::Round = a0; }
fn f2300(a0: &mut rumormill::epidemic::answer::RoundsToAll) { let _: &mut rumormill::epidemic::RoundsToAll = a0; }
fn f2301(a0: &mut rumormill::epidemic::answer::Method) { let _: &mut rumormill::epidemic::Method = a0; }
fn f2302(a0: &mut rumormill::epidemic::answer::NoAnswer) { let _: &mut rumormill::epidemic::NoAnswer = a0; }
fn f2303(a0: &mut rumormill::workload::Figure) { let _: &mut rumormill::figure::Figure = a0; }
fn f2304(a0: &mut rumormill::workload::Metric) { let _: &mut rumormill::figure::Metric = a0; }
fn f2305(a0: &mut rumormill::workload::Times) { let _: &mut rumormill::figure::Times = a0; }
use rumormill::scenario::MOST_NODES as _;
fn f2306(a0: &mut rumormill::id::NodeId) { let _: &mut rumormill::NodeId = a0; }
fn f2307(a0: &mut rumormill::protocol::g_set::Config) { let _: &mut rumormill::protocol::counter::Config = a0; }
fn f2308(a0: &mut rumormill::protocol::gossip::Config) { let _: &mut rumormill::protocol::counter::Config = a0; }
fn f2309(a0: &mut rumormill::protocol::knobs::Config) { let _: &mut rumormill::protocol::counter::Config = a0; }
fn f2310(a0: &mut rumormill::protocol::g_set::Timer) { let _: &mut rumormill::protocol::counter::Timer = a0; }
fn f2311(a0: &mut rumormill::protocol::gossip::Timer) { let _: &mut rumormill::protocol::counter::Timer = a0; }
fn f2312(a0: &mut rumormill::protocol::knobs::Timer) { let _: &mut rumormill::protocol::counter::Timer = a0; }
fn f2313(a0: &mut rumormill::protocol::gossip::Message) { let _: &mut rumormill::protocol::g_set::Message = a0; }
fn f2314(a0: &mut rumormill::protocol::rumors::Message) { let _: &mut rumormill::protocol::g_set::Message = a0; }
fn f2315(a0: &mut rumormill::protocol::rumors::Differ) { let _: &mut rumormill::protocol::gossip::Differ = a0; }
fn f2316(a0: &mut rumormill::protocol::rumors::Repair) { let _: &mut rumormill::protocol::gossip::Repair = a0; }
use rumormill::protocol::knobs as _;
fn f2317(a0: &mut rumormill::protocol::unique_ids::Message) { let _: &mut rumormill::protocol::kv_counter::Message = a0; }
fn f2318(a0: &mut rumormill::protocol::unique_ids::Timer) { let _: &mut rumormill::protocol::kv_counter::Timer = a0; }
use rumormill::wire::LONGEST_LINE as _;
fn f2319(a0: &mut rumormill::value::ValueSet) { let _: &mut rumormill::ValueSet = a0; }
fn f2320(a0: &mut rumormill::value::Value) { let _: &mut rumormill::Value = a0; }
use rumormill::watch::stories as _;
fn f2321(a0: &mut rumormill::workload::deliveries::Event) { let _: &mut rumormill::workload::broadcast::Event = a0; }
fn f2322(a0: &mut rumormill::workload::g_set::Event) { let _: &mut rumormill::workload::broadcast::Event = a0; }
fn f2323(a0: &mut rumormill::workload::g_set::Figures) { let _: &mut rumormill::workload::broadcast::Figures = a0; }
fn f2324(a0: &mut rumormill::workload::set_figures::Figures) { let _: &mut rumormill::workload::broadcast::Figures = a0; }
use rumormill::workload::counter::figures as _;
fn f2325(a0: &mut rumormill::workload::counter::figures::Figures) { let _: &mut rumormill::workload::counter::Figures = a0; }
use rumormill::workload::set_figures as _;
