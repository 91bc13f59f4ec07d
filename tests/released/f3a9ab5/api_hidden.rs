//! Uses the hidden items that api.rs of this release lacks, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0() -> clap::builder::Command { rumormill::cli::command() }
fn f1(a0: rumormill::topology::Topology, a1: &rumormill::epidemic::Setting, a2: u64, a3: u64, a4: usize, a5: &std::sync::atomic::AtomicBool, a6: impl FnMut(u64)) -> Result<rumormill::epidemic::monte_carlo::Trials, rumormill::epidemic::monte_carlo::Refusal> { rumormill::epidemic::monte_carlo::watched_on(a0, a1, a2, a3, a4, a5, a6) }
fn f2<M>(a0: &mut rumormill::library::Frame<M>) { if let rumormill::library::Frame::Data { ends, number, content, .. } = a0 { let _: &mut u64 = number; let _: &mut M = content; } }
fn f3<M>(a0: &mut rumormill::library::Frame<M>) { if let rumormill::library::Frame::Ack { ends, received, .. } = a0 { let _: &mut u64 = received; } }
fn f4<M>(a0: &mut rumormill::library::Frame<M>) { if let rumormill::library::Frame::Close { ends, .. } = a0 {  } }
fn f5(a0: u64) { rumormill::process::lower(a0) }
fn f6(a0: usize) -> usize { rumormill::process::max_parallel_runs(a0) }
fn f7(a0: Vec<u64>) -> rumormill::protocol::exchange::Step { rumormill::protocol::exchange::Step::Sums(a0) }
fn f8(a0: rumormill::protocol::gossip::Differ) -> rumormill::protocol::exchange::Step { rumormill::protocol::exchange::Step::Differ(a0) }
fn f9(a0: rumormill::protocol::gossip::Repair) -> rumormill::protocol::exchange::Step { rumormill::protocol::exchange::Step::Repair(a0) }
fn f10(a0: &mut rumormill::protocol::heartbeat::Config) { let _: &mut rumormill::time::Span = &mut a0.period; }
fn f11(a0: &mut rumormill::protocol::heartbeat::Config) { let _: &mut u32 = &mut a0.fanout; }
fn f12(a0: &mut rumormill::protocol::heartbeat::Config) { let _: &mut rumormill::time::Span = &mut a0.timeout; }
fn f13(a0: &mut rumormill::protocol::heartbeat::Config) { let _: &mut Option<rumormill::ratio::Rate> = &mut a0.phi; }
fn f14(a0: rumormill::protocol::heartbeat::Config) -> rumormill::protocol::heartbeat::Config { rumormill::protocol::heartbeat::Config { ..a0 } }
fn f15(a0: &mut rumormill::protocol::heartbeat::Message) { if let rumormill::protocol::heartbeat::Message::Heartbeats { counters, left, .. } = a0 { let _: &mut Vec<u64> = counters; let _: &mut std::collections::BTreeSet<u32> = left; } }
fn f16(a0: &mut rumormill::protocol::plumtree::Config) { let _: &mut rumormill::time::Span = &mut a0.graft_after; }
fn f17(a0: &mut rumormill::protocol::plumtree::Config) { let _: &mut Option<rumormill::time::Span> = &mut a0.anti_entropy; }
fn f18(a0: &mut rumormill::protocol::plumtree::Config) { let _: &mut Option<rumormill::protocol::plumtree::view::Views> = &mut a0.hyparview; }
fn f19(a0: rumormill::protocol::plumtree::Config) -> rumormill::protocol::plumtree::Config { rumormill::protocol::plumtree::Config { ..a0 } }
fn f20(a0: &mut rumormill::protocol::plumtree::Message) { if let rumormill::protocol::plumtree::Message::Gossip { message, hops, .. } = a0 { let _: &mut rumormill::Value = message; let _: &mut u32 = hops; } }
fn f21(a0: &mut rumormill::protocol::plumtree::Message) { if let rumormill::protocol::plumtree::Message::IHave { print, hops, .. } = a0 { let _: &mut u64 = print; let _: &mut u32 = hops; } }
fn f22(a0: &mut rumormill::protocol::plumtree::Message) { if let rumormill::protocol::plumtree::Message::Graft { print, hops, .. } = a0 { let _: &mut u64 = print; let _: &mut u32 = hops; } }
fn f23() -> rumormill::protocol::plumtree::Message { rumormill::protocol::plumtree::Message::Prune }
fn f24(a0: &mut rumormill::protocol::plumtree::Message) { if let rumormill::protocol::plumtree::Message::Compare { step, .. } = a0 { let _: &mut rumormill::protocol::exchange::Step = step; } }
fn f25(a0: &mut rumormill::protocol::plumtree::Message) { if let rumormill::protocol::plumtree::Message::View { message, .. } = a0 { let _: &mut rumormill::protocol::plumtree::view::ViewMessage = message; } }
fn f26(a0: u64) -> rumormill::protocol::plumtree::Timer { rumormill::protocol::plumtree::Timer::Missing(a0) }
fn f27() -> rumormill::protocol::plumtree::Timer { rumormill::protocol::plumtree::Timer::AntiEntropy }
fn f28() -> rumormill::protocol::plumtree::Timer { rumormill::protocol::plumtree::Timer::View }
fn f29() -> rumormill::protocol::plumtree::view::ViewMessage { rumormill::protocol::plumtree::view::ViewMessage::Join }
fn f30(a0: &mut rumormill::protocol::plumtree::view::ViewMessage) { if let rumormill::protocol::plumtree::view::ViewMessage::Walk { node, steps, .. } = a0 { let _: &mut rumormill::NodeId = node; let _: &mut u32 = steps; } }
fn f31(a0: &mut rumormill::protocol::plumtree::view::ViewMessage) { if let rumormill::protocol::plumtree::view::ViewMessage::Neighbour { is_urgent, .. } = a0 { let _: &mut bool = is_urgent; } }
fn f32(a0: &mut rumormill::protocol::plumtree::view::ViewMessage) { if let rumormill::protocol::plumtree::view::ViewMessage::Answer { accepts, .. } = a0 { let _: &mut bool = accepts; } }
fn f33() -> rumormill::protocol::plumtree::view::ViewMessage { rumormill::protocol::plumtree::view::ViewMessage::Disconnect }
fn f34(a0: &mut rumormill::protocol::plumtree::view::ViewMessage) { if let rumormill::protocol::plumtree::view::ViewMessage::Shuffle { origin, steps, nodes, .. } = a0 { let _: &mut rumormill::NodeId = origin; let _: &mut u32 = steps; let _: &mut Vec<rumormill::NodeId> = nodes; } }
fn f35(a0: &mut rumormill::protocol::plumtree::view::ViewMessage) { if let rumormill::protocol::plumtree::view::ViewMessage::ShuffleReply { nodes, .. } = a0 { let _: &mut Vec<rumormill::NodeId> = nodes; } }
fn f36() -> rumormill::protocol::plumtree::view::ViewMessage { rumormill::protocol::plumtree::view::ViewMessage::Alive }
fn f37(a0: &mut rumormill::protocol::plumtree::view::Views) { let _: &mut u32 = &mut a0.active; }
fn f38(a0: &mut rumormill::protocol::plumtree::view::Views) { let _: &mut u32 = &mut a0.passive; }
fn f39(a0: &mut rumormill::protocol::plumtree::view::Views) { let _: &mut u32 = &mut a0.walk; }
fn f40(a0: &mut rumormill::protocol::plumtree::view::Views) { let _: &mut u32 = &mut a0.passive_walk; }
fn f41(a0: &mut rumormill::protocol::plumtree::view::Views) { let _: &mut rumormill::time::Span = &mut a0.period; }
fn f42(a0: rumormill::protocol::plumtree::view::Views) -> rumormill::protocol::plumtree::view::Views { rumormill::protocol::plumtree::view::Views { ..a0 } }
fn f43(a0: &mut rumormill::protocol::push_pull::Config) { let _: &mut rumormill::time::Span = &mut a0.period; }
fn f44(a0: &mut rumormill::protocol::push_pull::Config) { let _: &mut u32 = &mut a0.levels; }
fn f45(a0: &mut rumormill::protocol::push_pull::Config) { let _: &mut Option<rumormill::time::Span> = &mut a0.anti_entropy; }
fn f46(a0: rumormill::protocol::push_pull::Config) -> rumormill::protocol::push_pull::Config { rumormill::protocol::push_pull::Config { ..a0 } }
fn f47(a0: &mut rumormill::protocol::push_pull::Message) { if let rumormill::protocol::push_pull::Message::Exchange { news, .. } = a0 { let _: &mut Vec<rumormill::protocol::push_pull::Rumour> = news; } }
fn f48(a0: &mut rumormill::protocol::push_pull::Message) { if let rumormill::protocol::push_pull::Message::News { news, missed, .. } = a0 { let _: &mut Vec<rumormill::protocol::push_pull::Rumour> = news; let _: &mut Vec<u64> = missed; } }
fn f49(a0: &mut rumormill::protocol::push_pull::Message) { if let rumormill::protocol::push_pull::Message::Compare { step, .. } = a0 { let _: &mut rumormill::protocol::exchange::Step = step; } }
fn f50(a0: &mut rumormill::protocol::push_pull::Rumour) { let _: &mut rumormill::Value = &mut a0.value; }
fn f51(a0: &mut rumormill::protocol::push_pull::Rumour) { let _: &mut u32 = &mut a0.level; }
fn f52(a0: &mut rumormill::protocol::push_pull::Rumour) { let _: &mut u32 = &mut a0.hops; }
fn f53() -> rumormill::protocol::push_pull::Timer { rumormill::protocol::push_pull::Timer::Call }
fn f54() -> rumormill::protocol::push_pull::Timer { rumormill::protocol::push_pull::Timer::AntiEntropy }
fn f55(a0: &mut rumormill::protocol::swim::Config) { let _: &mut rumormill::time::Span = &mut a0.period; }
fn f56(a0: &mut rumormill::protocol::swim::Config) { let _: &mut rumormill::time::Span = &mut a0.timeout; }
fn f57(a0: &mut rumormill::protocol::swim::Config) { let _: &mut u32 = &mut a0.helpers; }
fn f58(a0: &mut rumormill::protocol::swim::Config) { let _: &mut u32 = &mut a0.suspicion; }
fn f59(a0: &mut rumormill::protocol::swim::Config) { let _: &mut u32 = &mut a0.repeats; }
fn f60(a0: &mut rumormill::protocol::swim::Config) { let _: &mut u32 = &mut a0.news; }
fn f61(a0: &mut rumormill::protocol::swim::Config) { let _: &mut rumormill::time::Span = &mut a0.reconnect; }
fn f62(a0: &mut rumormill::protocol::swim::Config) { let _: &mut Option<u32> = &mut a0.seeds; }
fn f63(a0: &mut rumormill::protocol::swim::Config) { let _: &mut u32 = &mut a0.slowdown; }
fn f64(a0: &mut rumormill::protocol::swim::Config) { let _: &mut u32 = &mut a0.confirmations; }
fn f65(a0: &mut rumormill::protocol::swim::Config) { let _: &mut bool = &mut a0.warns; }
fn f66(a0: rumormill::protocol::swim::Config) -> rumormill::protocol::swim::Config { rumormill::protocol::swim::Config { ..a0 } }
fn f67(a0: &mut rumormill::protocol::swim::Message) { if let rumormill::protocol::swim::Message::Ping { number, incarnation, news, .. } = a0 { let _: &mut u64 = number; let _: &mut u32 = incarnation; let _: &mut Vec<rumormill::protocol::swim::News> = news; } }
fn f68(a0: &mut rumormill::protocol::swim::Message) { if let rumormill::protocol::swim::Message::PingFor { number, member, news, .. } = a0 { let _: &mut u64 = number; let _: &mut rumormill::NodeId = member; let _: &mut Vec<rumormill::protocol::swim::News> = news; } }
fn f69(a0: &mut rumormill::protocol::swim::Message) { if let rumormill::protocol::swim::Message::Ack { number, incarnation, news, .. } = a0 { let _: &mut u64 = number; let _: &mut u32 = incarnation; let _: &mut Vec<rumormill::protocol::swim::News> = news; } }
fn f70(a0: &mut rumormill::protocol::swim::Message) { if let rumormill::protocol::swim::Message::Nack { number, .. } = a0 { let _: &mut u64 = number; } }
fn f71(a0: &mut rumormill::protocol::swim::Message) { if let rumormill::protocol::swim::Message::State { everybody, entries, asks, .. } = a0 { let _: &mut bool = everybody; let _: &mut Vec<rumormill::protocol::swim::News> = entries; let _: &mut bool = asks; } }
fn f72(a0: &mut rumormill::protocol::swim::News) { let _: &mut rumormill::NodeId = &mut a0.node; }
fn f73(a0: &mut rumormill::protocol::swim::News) { let _: &mut rumormill::protocol::swim::Status = &mut a0.status; }
fn f74(a0: &mut rumormill::protocol::swim::News) { let _: &mut u32 = &mut a0.incarnation; }
fn f75(a0: &mut rumormill::protocol::swim::News) { let _: &mut rumormill::NodeId = &mut a0.by; }
fn f76() -> rumormill::protocol::swim::Status { rumormill::protocol::swim::Status::Alive }
fn f77() -> rumormill::protocol::swim::Status { rumormill::protocol::swim::Status::Suspect }
fn f78() -> rumormill::protocol::swim::Status { rumormill::protocol::swim::Status::Dead }
fn f79() -> rumormill::protocol::swim::Status { rumormill::protocol::swim::Status::Left }
fn f80() -> rumormill::protocol::swim::Timer { rumormill::protocol::swim::Timer::Period }
fn f81() -> rumormill::protocol::swim::Timer { rumormill::protocol::swim::Timer::NoAnswer }
fn f82(a0: rumormill::NodeId) -> rumormill::protocol::swim::Timer { rumormill::protocol::swim::Timer::Suspected(a0) }
fn f83(a0: u64) -> rumormill::protocol::swim::Timer { rumormill::protocol::swim::Timer::NoAnswerFor(a0) }
fn f84() -> rumormill::protocol::swim::Timer { rumormill::protocol::swim::Timer::Reconnect }
fn f85() -> rumormill::run::NotCopied { rumormill::run::NotCopied }
fn f86<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &str) -> rumormill::strategy::Storms { rumormill::run::strategy::storms::<N>(a0) }
const _: u32 = rumormill::sim::ENGINE;
fn f87(a0: &mut rumormill::sim::Pace) { let _: &mut u32 = &mut a0.clients; }
fn f88(a0: &mut rumormill::sim::Pace) { let _: &mut rumormill::time::Span = &mut a0.lasts; }
fn f89(a0: &mut rumormill::sim::Pace) { let _: &mut u64 = &mut a0.asked; }
fn f90(a0: &mut rumormill::sim::Pace) { let _: &mut rumormill::time::Span = &mut a0.late; }
fn f91(a0: &mut rumormill::sim::Pace) { let _: &mut rumormill::time::Span = &mut a0.all_waited; }
fn f92(a0: rumormill::sim::Pace) -> rumormill::sim::Pace { rumormill::sim::Pace { ..a0 } }
fn f93(a0: &mut rumormill::sim::fault::Busy) { let _: &mut rumormill::id::NodeSet = &mut a0.nodes; }
fn f94(a0: &mut rumormill::sim::fault::Busy) { let _: &mut rumormill::time::Span = &mut a0.every; }
fn f95(a0: &mut rumormill::sim::fault::Churn) { let _: &mut rumormill::time::Span = &mut a0.session; }
fn f96(a0: &mut rumormill::sim::fault::Churn) { let _: &mut rumormill::time::Span = &mut a0.absence; }
fn f97(a0: &mut rumormill::sim::fault::Churn) { let _: &mut rumormill::ratio::Rate = &mut a0.shape; }
fn f98(a0: rumormill::sim::fault::Churn) -> rumormill::sim::fault::Churn { rumormill::sim::fault::Churn { ..a0 } }
fn f99(a0: &rumormill::scenario::Scenario, a1: &[rumormill::figure::Figure], a2: &std::collections::BTreeSet<String>) -> Vec<rumormill::sweep::columns::Column> { rumormill::sweep::columns::default_columns_of_stored(a0, a1, a2) }
fn f100(a0: &std::path::Path) -> Option<std::collections::BTreeSet<String>> { rumormill::sweep::folder::kept_figures(a0) }
fn f101(a0: &rumormill::scenario::document::Raw) -> String { rumormill::sweep::vary::label(a0) }
fn f102(a0: &str) -> String { rumormill::text::csv_field(a0) }
fn f103(a0: &str) -> bool { rumormill::watch::kept::is_outside_digest(a0) }
fn f104(a0: &str, a1: &str) -> bool { rumormill::watch::kept::is_same_event(a0, a1) }
fn f105(a0: &mut rumormill::watch::recording::LastRead) { let _: &mut rumormill::time::Time = &mut a0.asked; }
fn f106(a0: &mut rumormill::watch::recording::LastRead) { let _: &mut Vec<u32> = &mut a0.shown; }
fn f107<F: FnMut(rumormill::rng::Reseed) -> rumormill::why::Fate>(a0: u64, a1: &rumormill::why::Instants, a2: rumormill::why::Effort, a3: &std::sync::atomic::AtomicBool, a4: impl Fn() -> F + Sync, a5: impl FnMut(&rumormill::why::Point)) -> Option<rumormill::why::Curve> { rumormill::why::why_on_threads::<F>(a0, a1, a2, a3, a4, a5) }
fn f108() -> rumormill::workload::time_to_all::Basis { rumormill::workload::time_to_all::Basis::Announced }
fn f109() -> rumormill::workload::time_to_all::Basis { rumormill::workload::time_to_all::Basis::Observed }
fn f110(a0: &mut rumormill::workload::time_to_all::Idle) { let _: &mut rumormill::time::Time = &mut a0.since; }
fn f111(a0: &mut rumormill::workload::time_to_all::Idle) { let _: &mut u64 = &mut a0.messages; }
fn f112(a0: &mut rumormill::workload::time_to_all::Idle) { let _: &mut bool = &mut a0.is_endless; }
use rumormill::node::service as _;
fn f113(a0: &mut rumormill::node::service::Service) { let _: &mut rumormill::service::Service = a0; }
fn f114(a0: &mut rumormill::node::service::Ask) { let _: &mut rumormill::service::Ask = a0; }
fn f115(a0: &mut rumormill::node::service::Answer) { let _: &mut rumormill::service::Answer = a0; }
fn f116(a0: &mut rumormill::node::service::Services) { let _: &mut rumormill::service::Services = a0; }
use rumormill::node::stdio as _;
use rumormill::node::stdio::LONGEST_LINE as _;
use rumormill::node::wire::LONGEST_LINE as _;
fn f117(a0: &mut rumormill::node::stdio::Failure) { let _: &mut rumormill::stdio::Failure = a0; }
use rumormill::node::stdio::serve as _;
use rumormill::node::stdio::Aside as _;
use rumormill::node::stdio::ExtraRequestHandler as _;
use rumormill::stdio::ExtraRequestHandler as _;
fn f118(a0: &mut rumormill::node::stdio::Output) { let _: &mut rumormill::stdio::Output = a0; }
use rumormill::node::stdio::MOST_WAITING_LINES as _;
use rumormill::node::stdio::MOST_WAITING_BYTES as _;
fn f119(a0: &mut rumormill::node::stdio::Stdio) { let _: &mut rumormill::stdio::Stdio = a0; }
use rumormill::node::wire as _;
use rumormill::node::wire::encoded as _;
fn f120(a0: &mut rumormill::node::wire::NotSerializable) { let _: &mut rumormill::wire::Stranded = a0; }
fn f121(a0: &mut rumormill::node::wire::Stranded) { let _: &mut rumormill::wire::Stranded = a0; }
fn f122(a0: &mut rumormill::wire::NotSerializable) { let _: &mut rumormill::wire::Stranded = a0; }
fn f123(a0: &mut rumormill::node::wire::Seen) { let _: &mut rumormill::wire::Seen = a0; }
use rumormill::node::wire::check_round_trip as _;
use rumormill::node::wire::crossed as _;
use rumormill::wire::check_round_trip as _;
fn f124<'a>(a0: &mut rumormill::node::wire::Line<'a>) { let _: &mut rumormill::wire::Line<'a> = a0; }
use rumormill::node::wire::Payload as _;
fn f125(a0: &mut rumormill::node::wire::DecodeError) { let _: &mut rumormill::wire::DecodeError = a0; }
use rumormill::node::wire::decode as _;
fn f126<'a>(a0: &mut rumormill::node::wire::Envelope<'a>) { let _: &mut rumormill::wire::Envelope<'a> = a0; }
use rumormill::node::wire::write_line as _;
use rumormill::picture::svg as _;
use rumormill::picture::svg::WIDTH as _;
use rumormill::picture::svg::STYLE as _;
fn f127(a0: &mut rumormill::picture::svg::Drawing) { let _: &mut rumormill::svg::Drawing = a0; }
fn f128(a0: &mut rumormill::picture::svg::Anchor) { let _: &mut rumormill::svg::Anchor = a0; }
use rumormill::picture::svg::escaped as _;
use rumormill::process::ErasedWorkload as _;
fn f129(a0: &mut rumormill::process::ExternalNode) { let _: &mut rumormill::process::Foreign = a0; }
use rumormill::process::command_of_process as _;
use rumormill::process::stop_then_exec as _;
fn f130(a0: &mut rumormill::process::ProgramPool) { let _: &mut rumormill::process::Company = a0; }
fn f131(a0: &mut rumormill::protocol::exchange::Differ) { let _: &mut rumormill::protocol::gossip::Differ = a0; }
fn f132(a0: &mut rumormill::protocol::exchange::Repair) { let _: &mut rumormill::protocol::gossip::Repair = a0; }
use rumormill::run::explore as _;
use rumormill::run::explore::base as _;
fn f133(a0: &mut rumormill::run::explore::Class) { let _: &mut rumormill::explore::Class = a0; }
fn f134(a0: &mut rumormill::run::explore::Empty) { let _: &mut rumormill::explore::Empty = a0; }
fn f135(a0: &mut rumormill::run::explore::Failure) { let _: &mut rumormill::explore::Failure = a0; }
fn f136(a0: &mut rumormill::run::explore::Found) { let _: &mut rumormill::explore::Found = a0; }
use rumormill::run::explore::Level as _;
fn f137<'a>(a0: &mut rumormill::run::explore::OfShard<'a>) { let _: &mut rumormill::explore::OfShard<'a> = a0; }
fn f138(a0: &mut rumormill::run::explore::Level) { let _: &mut rumormill::explore::Part = a0; }
fn f139(a0: &mut rumormill::run::explore::Part) { let _: &mut rumormill::explore::Part = a0; }
fn f140(a0: &mut rumormill::run::explore::Size) { let _: &mut rumormill::explore::Size = a0; }
fn f141(a0: &mut rumormill::run::explore::First) { let _: &mut rumormill::explore::First = a0; }
fn f142(a0: &mut rumormill::run::explore::SearchOrder) { let _: &mut rumormill::explore::First = a0; }
use rumormill::run::explore::PARTS as _;
fn f143(a0: &mut rumormill::run::explore::Bounds) { let _: &mut rumormill::explore::Bounds = a0; }
fn f144(a0: &mut rumormill::run::explore::Kind) { let _: &mut rumormill::explore::Kind = a0; }
use rumormill::run::explore::explore as _;
use rumormill::run::explore::explore_while as _;
fn f145<'a>(a0: &mut rumormill::run::explore::Explorer<'a>) { let _: &mut rumormill::explore::Explorer<'a> = a0; }
use rumormill::run::report as _;
fn f146(a0: &mut rumormill::report::ReportSummary) { let _: &mut rumormill::report::Told = a0; }
fn f147(a0: &mut rumormill::run::report::ReportSummary) { let _: &mut rumormill::report::Told = a0; }
fn f148(a0: &mut rumormill::run::report::Told) { let _: &mut rumormill::report::Told = a0; }
fn f149(a0: &mut rumormill::run::report::Shown) { let _: &mut rumormill::report::Shown = a0; }
fn f150(a0: &mut rumormill::run::report::Trouble) { let _: &mut rumormill::report::Trouble = a0; }
use rumormill::run::report::FORMAT as _;
fn f151(a0: &mut rumormill::run::report::Overridden) { let _: &mut rumormill::report::Overridden = a0; }
fn f152(a0: &mut rumormill::run::report::Paint) { let _: &mut rumormill::report::Paint = a0; }
fn f153<'a>(a0: &mut rumormill::run::report::Report<'a>) { let _: &mut rumormill::report::Report<'a> = a0; }
use rumormill::run::shrink as _;
fn f154(a0: &mut rumormill::run::shrink::Reason) { let _: &mut rumormill::shrink::Reason = a0; }
fn f155(a0: &mut rumormill::run::shrink::Shrinker) { let _: &mut rumormill::shrink::Shrinker = a0; }
fn f156(a0: &mut rumormill::run::shrink::End) { let _: &mut rumormill::shrink::End = a0; }
use rumormill::run::shrink::shrink as _;
use rumormill::run::shrink::calm as _;
fn f157(a0: &mut rumormill::run::strategy::StormTree) { let _: &mut rumormill::strategy::StormTree = a0; }
use rumormill::run::sweep as _;
use rumormill::run::sweep::checksum as _;
use rumormill::run::sweep::checksum::sealed as _;
use rumormill::run::sweep::checksum::opened as _;
use rumormill::run::sweep::columns as _;
fn f158(a0: &mut rumormill::run::sweep::columns::Column) { let _: &mut rumormill::sweep::columns::Column = a0; }
use rumormill::run::sweep::columns::columns as _;
use rumormill::run::sweep::columns::default_columns_of_stored as _;
fn f159(a0: &mut rumormill::run::sweep::columns::Quantiles) { let _: &mut rumormill::sweep::columns::Quantiles = a0; }
use rumormill::run::sweep::columns::in_json as _;
use rumormill::run::sweep::columns::distributions as _;
use rumormill::run::sweep::compare as _;
fn f160(a0: &mut rumormill::run::sweep::compare::Side) { let _: &mut rumormill::sweep::compare::Side = a0; }
fn f161(a0: &mut rumormill::run::sweep::compare::Change) { let _: &mut rumormill::sweep::compare::Change = a0; }
fn f162(a0: &mut rumormill::run::sweep::compare::Comparison) { let _: &mut rumormill::sweep::compare::Comparison = a0; }
use rumormill::run::sweep::compare::sign_test as _;
use rumormill::run::sweep::findings as _;
use rumormill::run::sweep::findings::FORMAT as _;
use rumormill::run::sweep::findings::COST as _;
use rumormill::run::sweep::findings::LATENCY as _;
fn f163<'a>(a0: &mut rumormill::run::sweep::findings::Findings<'a>) { let _: &mut rumormill::sweep::findings::Findings<'a> = a0; }
fn f164(a0: &mut rumormill::run::sweep::findings::Kept) { let _: &mut rumormill::sweep::findings::Kept = a0; }
use rumormill::run::sweep::folder as _;
use rumormill::run::sweep::folder::MANIFEST as _;
use rumormill::run::sweep::folder::RUNS as _;
use rumormill::run::sweep::folder::FILES as _;
fn f165(a0: &mut rumormill::run::sweep::folder::FolderError) { let _: &mut rumormill::sweep::folder::FolderError = a0; }
use rumormill::run::sweep::folder::Line as _;
fn f166(a0: &mut rumormill::run::sweep::folder::Found) { let _: &mut rumormill::sweep::folder::Found = a0; }
fn f167(a0: &mut rumormill::run::sweep::folder::Folder) { let _: &mut rumormill::sweep::folder::Folder = a0; }
use rumormill::run::sweep::folder::manifest as _;
use rumormill::run::sweep::folder::order as _;
use rumormill::run::sweep::folder::read_all as _;
use rumormill::run::sweep::folder::look as _;
use rumormill::run::sweep::folder::kept_figures as _;
use rumormill::run::sweep::manifest as _;
use rumormill::run::sweep::manifest::FORMAT as _;
fn f168(a0: &mut rumormill::run::sweep::manifest::Manifest) { let _: &mut rumormill::sweep::manifest::Manifest = a0; }
use rumormill::run::sweep::manifest::id as _;
use rumormill::run::sweep::manifest::told as _;
use rumormill::run::sweep::merge as _;
fn f169(a0: &mut rumormill::run::sweep::merge::MergeError) { let _: &mut rumormill::sweep::merge::MergeError = a0; }
fn f170(a0: &mut rumormill::run::sweep::merge::Part) { let _: &mut rumormill::sweep::merge::Part = a0; }
use rumormill::run::sweep::merge::whole as _;
fn f171(a0: &mut rumormill::run::sweep::merge::Merged) { let _: &mut rumormill::sweep::merge::Merged = a0; }
use rumormill::run::sweep::merge::merge as _;
use rumormill::run::sweep::run_line as _;
fn f172(a0: &mut rumormill::run::sweep::run_line::RunLine) { let _: &mut rumormill::sweep::run_line::RunLine = a0; }
use rumormill::run::sweep::shard as _;
fn f173(a0: &mut rumormill::run::sweep::shard::Shard) { let _: &mut rumormill::sweep::shard::Shard = a0; }
fn f174(a0: &mut rumormill::run::sweep::shard::ShardError) { let _: &mut rumormill::sweep::shard::ShardError = a0; }
use rumormill::run::sweep::survey as _;
fn f175(a0: &mut rumormill::run::sweep::survey::Survey) { let _: &mut rumormill::sweep::survey::Survey = a0; }
fn f176(a0: &mut rumormill::run::sweep::survey::SweepSummary) { let _: &mut rumormill::sweep::survey::Survey = a0; }
fn f177(a0: &mut rumormill::sweep::survey::SweepSummary) { let _: &mut rumormill::sweep::survey::Survey = a0; }
fn f178(a0: &mut rumormill::run::sweep::survey::Row) { let _: &mut rumormill::sweep::survey::Row = a0; }
fn f179(a0: &mut rumormill::run::sweep::survey::Kind) { let _: &mut rumormill::sweep::survey::Kind = a0; }
fn f180(a0: &mut rumormill::run::sweep::survey::First) { let _: &mut rumormill::sweep::survey::First = a0; }
use rumormill::run::sweep::table as _;
fn f181(a0: &mut rumormill::run::sweep::table::Table) { let _: &mut rumormill::sweep::table::Table = a0; }
fn f182(a0: &mut rumormill::run::sweep::table::Cell) { let _: &mut rumormill::sweep::table::Cell = a0; }
use rumormill::run::sweep::vary as _;
use rumormill::run::sweep::vary::MOST_POINTS as _;
fn f183(a0: &mut rumormill::run::sweep::vary::Vary) { let _: &mut rumormill::sweep::vary::Vary = a0; }
fn f184(a0: &mut rumormill::run::sweep::vary::VaryError) { let _: &mut rumormill::sweep::vary::VaryError = a0; }
fn f185(a0: &mut rumormill::run::sweep::vary::Point) { let _: &mut rumormill::sweep::vary::Point = a0; }
use rumormill::run::sweep::vary::shown as _;
use rumormill::run::sweep::vary::label as _;
use rumormill::run::sweep::vary::grid as _;
use rumormill::run::sweep::FAULT_EVENTS as _;
use rumormill::run::sweep::SOMETIMES as _;
use rumormill::sweep::FAULT_EVENTS as _;
fn f186(a0: &mut rumormill::run::sweep::Rate) { let _: &mut rumormill::sweep::Rate = a0; }
fn f187(a0: &mut rumormill::run::sweep::SeedOutcome) { let _: &mut rumormill::sweep::SeedOutcome = a0; }
fn f188(a0: &mut rumormill::run::sweep::Tally) { let _: &mut rumormill::sweep::Tally = a0; }
use rumormill::run::sweep::sweep as _;
use rumormill::run::why as _;
fn f189(a0: &mut rumormill::run::why::Fate) { let _: &mut rumormill::why::Fate = a0; }
fn f190(a0: &mut rumormill::run::why::ReplayOutcome) { let _: &mut rumormill::why::Fate = a0; }
fn f191(a0: &mut rumormill::why::ReplayOutcome) { let _: &mut rumormill::why::Fate = a0; }
fn f192(a0: &mut rumormill::run::why::Effort) { let _: &mut rumormill::why::Effort = a0; }
fn f193(a0: &mut rumormill::run::why::SearchBudget) { let _: &mut rumormill::why::Effort = a0; }
fn f194(a0: &mut rumormill::why::SearchBudget) { let _: &mut rumormill::why::Effort = a0; }
fn f195(a0: &mut rumormill::run::why::Point) { let _: &mut rumormill::why::Point = a0; }
fn f196(a0: &mut rumormill::run::why::Decided) { let _: &mut rumormill::why::Decided = a0; }
fn f197(a0: &mut rumormill::run::why::Curve) { let _: &mut rumormill::why::Curve = a0; }
fn f198(a0: &mut rumormill::run::why::Instants) { let _: &mut rumormill::why::Instants = a0; }
use rumormill::run::why::why as _;
use rumormill::run::why::why_on_threads as _;
use rumormill::run::RepeatedRuns as _;
fn f199(a0: &mut rumormill::scenario::document::ScenarioError) { let _: &mut rumormill::scenario::document::Misfit = a0; }
fn f200(a0: &mut rumormill::sim::deviations::InjectionPointId) { let _: &mut rumormill::sim::deviations::Decided = a0; }
fn f201(a0: &mut rumormill::sim::deviations::InjectionTarget) { let _: &mut rumormill::sim::deviations::What = a0; }
fn f202(a0: &mut rumormill::sim::deviations::InputSource) { let _: &mut rumormill::sim::deviations::Whence = a0; }
fn f203(a0: &mut rumormill::sim::deviations::NodeOutage) { let _: &mut rumormill::sim::deviations::Spell = a0; }
fn f204(a0: &mut rumormill::sim::network::LinkOverride) { let _: &mut rumormill::sim::network::LinkChange = a0; }
fn f205(a0: &mut rumormill::sim::Envelope) { let _: &mut rumormill::sim::Passage = a0; }
fn f206<'a>(a0: &mut rumormill::sim::TraceEvent<'a>) { let _: &mut rumormill::sim::Record<'a> = a0; }
fn f207(a0: &mut rumormill::sim::InjectionPoint) { let _: &mut rumormill::sim::Decision = a0; }
fn f208<'a>(a0: &mut rumormill::sim::MultiObserver<'a>) { let _: &mut rumormill::sim::Several<'a> = a0; }
use rumormill::sim::Observer as _;
fn f209(a0: &mut rumormill::sim::RunOutcome) { let _: &mut rumormill::sim::Stop = a0; }
use rumormill::watch::durable_copies as _;
fn f210<'a>(a0: &mut rumormill::watch::disks::DurableCopies<'a>) { let _: &mut rumormill::watch::disks::Disks<'a> = a0; }
fn f211<'a>(a0: &mut rumormill::watch::durable_copies::Disks<'a>) { let _: &mut rumormill::watch::disks::Disks<'a> = a0; }
fn f212<'a>(a0: &mut rumormill::watch::durable_copies::DurableCopies<'a>) { let _: &mut rumormill::watch::disks::Disks<'a> = a0; }
use rumormill::watch::lost_values as _;
use rumormill::watch::sequence_diagram as _;
fn f213<'a>(a0: &mut rumormill::watch::lanes::SequenceDiagram<'a>) { let _: &mut rumormill::watch::lanes::Lanes<'a> = a0; }
fn f214<'a>(a0: &mut rumormill::watch::sequence_diagram::Lanes<'a>) { let _: &mut rumormill::watch::lanes::Lanes<'a> = a0; }
fn f215<'a>(a0: &mut rumormill::watch::sequence_diagram::SequenceDiagram<'a>) { let _: &mut rumormill::watch::lanes::Lanes<'a> = a0; }
use rumormill::watch::trace_reader as _;
fn f216(a0: &mut rumormill::watch::kept::TraceReader) { let _: &mut rumormill::watch::kept::Kept = a0; }
fn f217(a0: &mut rumormill::watch::trace_reader::Kept) { let _: &mut rumormill::watch::kept::Kept = a0; }
fn f218(a0: &mut rumormill::watch::trace_reader::TraceReader) { let _: &mut rumormill::watch::kept::Kept = a0; }
fn f219(a0: &mut rumormill::watch::trace_reader::Header) { let _: &mut rumormill::watch::kept::Header = a0; }
fn f220(a0: &mut rumormill::watch::trace_reader::Unreadable) { let _: &mut rumormill::watch::kept::Unreadable = a0; }
use rumormill::watch::trace_reader::is_trace as _;
use rumormill::watch::trace_reader::header as _;
use rumormill::watch::trace_reader::tell as _;
use rumormill::watch::trace_reader::is_same_event as _;
use rumormill::watch::trace_reader::is_outside_digest as _;
fn f221(a0: &mut rumormill::workload::deliveries::PropagationLog) { let _: &mut rumormill::workload::deliveries::Deliveries = a0; }
fn f222(a0: &mut rumormill::workload::load::ClientAssignment) { let _: &mut rumormill::workload::load::Turns = a0; }
fn f223(a0: &mut rumormill::workload::HistoryIndex) { let _: &mut rumormill::workload::Stamp = a0; }
fn f224(a0: &mut rumormill::workload::ReadOrWrite) { let _: &mut rumormill::workload::Effects = a0; }
fn f225(a0: &mut rumormill::workload::FaultClass) { let _: &mut rumormill::workload::Trouble = a0; }
fn f226<'a>(a0: &mut rumormill::workload::RunContext<'a>) { let _: &mut rumormill::workload::Facts<'a> = a0; }
use rumormill::workload::ClientSession as _;
use rumormill::workload::EventCollector as _;
fn f227<Q, A>(a0: &mut rumormill::workload::ResponseAction<Q, A>) { let _: &mut rumormill::workload::Heard<Q, A> = a0; }
fn f228(a0: &mut rumormill::rng::OccurrenceCounter) { let _: &mut rumormill::rng::Tally = a0; }
fn f229(a0: &mut rumormill::topology::Adjacency) { let _: &mut rumormill::topology::Layout = a0; }
