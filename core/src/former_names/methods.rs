//! Former names of methods. Each line has the former name, and then the current name with its signature.

use crate::base::figure::{Figure, Metric, Times, Unit};
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::ratio::{Quotient, Rate};
use crate::base::rng::{OccurrenceCounter, Stream};
use crate::base::time::{Span, Time};
use crate::base::topology::Adjacency;
use crate::base::value::{Value, ValueError, ValueSet};
use crate::forward;
use crate::node::ErrorCode;
use crate::node::service::Service;
use crate::node::stdio::{ExtraRequestHandler, Stdio};
use crate::node::wire::NotSerializable;
use crate::node::{EventOf, Node};
use crate::run::Protocol;
use crate::run::Summary;
use crate::run::explore::{Bounds, Kind, VacuousReason};
use crate::run::explore::{Class, ExploreResults, Explorer, FailureKind, Part};
use crate::run::shrink::{Reason, Shrinker};
use crate::run::why::Instants;
use crate::scenario::Scenario;
use crate::scenario::document::{Document, ScenarioError};
use crate::scenario::expect::Bound;
use crate::sim::deviations::{Deviation, InjectionPointId};
use crate::sim::fault::Fault;
use crate::sim::fault::Nemesis;
use crate::sim::network::Latency;
use crate::sim::queue::Queue;
use crate::sim::{Digest, InjectionPoint, MultiObserver, Observer, Setup, Sim};
use crate::watch::durable_copies::DurableCopies;
use crate::watch::recording::Names;
#[cfg(all(unix, feature = "cli"))]
use crate::watch::recording::Observations;
use crate::watch::recording::{Recording, spread::Spread};
use crate::watch::sequence_diagram::SequenceDiagram;
use crate::workload::EventCollector;
use crate::workload::RunContext;
use crate::workload::Workload;
use crate::workload::counter::ledger::Ledger;
use crate::workload::deliveries::{PropagationLog, Track};
use crate::workload::load::Load;
use crate::workload::set_full::{FirstTwo, SetHistory, Strict};
use crate::workload::time_to_all::{Arrivals, Uptimes};
use crate::workload::txn::config::Config;
use crate::workload::txn::step::{Step, Store};
use std::ops::Range;

impl Figure {
    forward!(shown => display_name(self: &Self) -> String);
}

impl Unit {
    #[doc(hidden)]
    pub const fn less_is_worse(self) -> bool {
        self.is_lower_worse()
    }
}

impl NodeSet {
    forward!(greatest => max_node(self: &Self) -> Option<NodeId>);
    forward!(of => from_nodes(nodes: impl IntoIterator<Item = NodeId>) -> NodeSet);
}

impl Members {
    #[doc(hidden)]
    pub const fn present(&self) -> u32 {
        self.present_count()
    }
}

impl Rate {
    forward!(counted => to_local_span(self: Self, span: Span) -> Span);
    forward!(takes => to_real_span(self: Self, span: Span) -> Span);
    #[doc(hidden)]
    pub const TRUE: Rate = Self::ONE;
}

impl Stream {
    forward!(word => next_word(self: &mut Self) -> u64);
}

impl Span {
    #[doc(hidden)]
    pub const EVER: Span = Self::FOREVER;
    #[doc(hidden)]
    pub const LONGEST: Span = Self::MAX_PARSED;
}

impl Value {
    forward!(looks_like => is_confusable_with(self: &Self, other: &Value) -> bool);
    forward!(of => from_serialize(data: &impl serde::Serialize) -> Result<Value, ValueError>);
}

impl ValueSet {
    forward!(differ => diff_buckets(self: &mut Self, modulus: u64, buckets: &[u64], remote: &[u64]) -> (Vec<Value>, Vec<u64>));
    forward!(with_prints => values_with_fingerprints(self: &mut Self, hashes: &[u64]) -> Vec<Value>);
    forward!(sums => bucket_sums(self: &mut Self, modulus: u64) -> Vec<u64>);
    forward!(within => values_in_buckets(self: &mut Self, modulus: u64, buckets: &[u64]) -> Vec<(u64, &Value)>);
}

impl ErrorCode {
    forward!(numbered => from_number(number: u64) -> Option<ErrorCode>);
}

impl Stdio {
    forward!(beside => with_extra_handler(self: Self, handler: &'static dyn ExtraRequestHandler) -> Stdio);
    forward!(skipped => skipped_lines(self: &Self) -> u64);
    forward!(stranded => serialization_error(self: &Self) -> Option<&NotSerializable>);
    forward!(too_long => skip_long_line(self: &mut Self));
}

impl Explorer<'_> {
    forward!(ways => single_deviation_count(self: &Self) -> usize);
}

impl Part {
    forward!(is_whole => is_complete(self: &Self) -> bool);
}

impl ExploreResults {
    forward!(fewest => minimal_failure(self: &Self, class: Class) -> Option<(u32, &FailureKind)>);
    forward!(cut_off => mark_incomplete(self: &mut Self, deviations: u32));
    forward!(closed => survived_depth(self: &Self) -> Option<u32>);
    forward!(as_if_whole => without_excess_levels(self: Self) -> ExploreResults);
    forward!(is_over => is_finished(self: &Self) -> bool);
    forward!(is_whole => is_complete(self: &Self) -> bool);
    forward!(is_answered => has_answer(self: &Self) -> bool);
    forward!(empty => vacuous_reason(self: &Self) -> Option<VacuousReason>);
}

impl Shrinker {
    forward!(decided => decided_count(self: &Self) -> u64);
}

impl Reason {
    forward!(holds => is_reproduced_by(self: &Self, protocol: &dyn Protocol, candidate: &Scenario) -> bool);
    forward!(of => from_run(protocol: &dyn Protocol, scenario: &Scenario) -> Option<(Reason, Summary)>);
}

impl Instants {
    forward!(beside => step_from(self: &Self, time: Time, steps: isize) -> Time);
}

impl Document {
    forward!(comes_from => set_option_origins(self: &mut Self, options: &[(&str, &'static str)]));
    forward!(leave_out => remove_key(self: &mut Self, key: &str));
    forward!(leave_out_what_is_in => remove_keys_equal_to(self: &mut Self, base: &Document, paths: &[&str]));
    forward!(find_place => locate_error(self: &Self, error: ScenarioError) -> ScenarioError);
}

impl ScenarioError {
    forward!(word => unknown_name(kind: &str, word: &str, allowed: &[&str]) -> ScenarioError);
    forward!(below => under_key(self: Self, key: &str) -> ScenarioError);
    forward!(standing => with_position(self: Self, place: impl Into<String>) -> ScenarioError);
}

impl Bound {
    forward!(holds => is_satisfied_by(self: &Self, metric: Metric) -> bool);
    forward!(problem => validation_error(self: &Self, name: &str, unit: Unit) -> Option<String>);
}

impl Scenario {
    forward!(nodes_are => protocol_or_program(self: &Self) -> &str);
    forward!(concise => to_concise_json(self: &Self) -> String);
    forward!(clients => client_count(self: &Self) -> u32);
    #[doc(hidden)]
    pub fn in_full<N: Node<Workload: Workload>>(
        &self,
        document: &Document,
    ) -> Result<Scenario, ScenarioError> {
        self.validate_and_fill_defaults::<N>(document)
    }
}

impl Deviation {
    forward!(decided => injection_point(self: &Self) -> InjectionPointId);
}

impl Fault {
    forward!(drawn => resolve(self: &Self, seed: u64, members: &Members, ordinal: u64) -> Fault);
    forward!(problem => validation_error(self: &Self, members: &Members) -> Option<(String, String)>);
}

impl<N: Node, W: EventCollector<EventOf<N>>> Sim<'_, N, W> {
    forward!(noting => record_points_in(self: Self, range: Range<Time>) -> Self);
    forward!(decisions => injection_points(self: &mut Self) -> &[InjectionPoint]);
    forward!(missed => missed_deviations(self: &Self) -> Vec<usize>);
    forward!(most_at_one_instant => with_livelock_threshold(self: Self, livelock_threshold: u64) -> Self);
    forward!(sealed => final_digest(self: &Self) -> Digest);
    forward!(handling => running_handler(self: &Self) -> Option<(NodeId, &'static str)>);
    forward!(cut_by => drops_by_fault(self: &Self) -> &[u64]);
    forward!(witness => collector(self: &Self) -> &W);
}

impl<'a, N: Node, W: EventCollector<EventOf<N>>> Sim<'a, N, W> {
    forward!(watched_by => with_observer(self: Self, observer: &'a mut dyn Observer) -> Sim<'a, N, W>);
}

impl MultiObserver<'_> {
    forward!(if_any => as_observer(self: &mut Self) -> Option<&mut dyn Observer>);
}

impl<T: Copy> Queue<T> {
    #[doc(hidden)]
    pub fn new_in_view(&mut self) -> Option<impl Iterator<Item = T>> {
        self.take_prefetch_batch()
    }
}

impl<'a, N: Node, W> Sim<'a, N, W> {
    forward!(on_the_wire => check_serialization(self: Self) -> Sim<'a, N, W>);
}

impl<N: Node> Setup<N> {
    #[doc(hidden)]
    #[must_use]
    #[cfg(all(unix, feature = "cli"))]
    pub fn among(self, nodes: &[NodeId]) -> Setup<N> {
        self.with_node_ids(nodes)
    }
}

impl DurableCopies<'_> {
    forward!(all_gone => has_lost_all_copies(self: &Self) -> bool);
}

impl Names {
    forward!(place => intern(self: &mut Self, name: &str) -> u16);
    forward!(place_among => intern_bounded(self: &mut Self, max_names: usize, name: &str, fallback: &str) -> u16);
}

impl SequenceDiagram<'_> {
    forward!(tell => render(self: Self, members: &Members) -> String);
}

impl Ledger {
    forward!(to_all => time_to_all(self: &Self, node: NodeId, delta: i64, interval: (Time, Time)) -> Option<(Option<Span>, Option<Span>)>);
    forward!(fell_alone => was_wiped_before_replication(self: &Self, node: NodeId, delta: i64, interval: (Time, Time), wipes: &[(NodeId, Time)]) -> bool);
}

impl PropagationLog {
    forward!(of => track(self: &Self, value: &Value) -> Option<&Track>);
    forward!(to_all => time_to_all(self: &Self, value: &Value, from: Time) -> Option<Span>);
}

impl Track {
    forward!(held_by => has_reached(self: &Self, node: NodeId) -> bool);
}

impl RunContext<'_> {
    forward!(gone => permanently_down(self: &Self) -> Vec<(NodeId, Time)>);
}

impl SetHistory<'_> {
    forward!(kept => survived_only_on_disk(self: &Self, strict: &Strict, crashes: &[(NodeId, Time)], first_two: impl Fn(&Value) -> Option<FirstTwo>) -> Vec<Value>);
}

impl Uptimes {
    forward!(rise => record_up(self: &mut Self, time: Time, node: NodeId));
    forward!(of => live_since(self: &Self, node: NodeId) -> Time);
}

impl Arrivals {
    forward!(reach => record_arrival(self: &mut Self, time: Time, live_since: Time));
    forward!(to_all => time_to_all(self: &Self, from: Time, nodes: u32) -> Option<Span>);
    forward!(from => new(first: Time) -> Arrivals);
}

impl<S: Store> Step<S> {
    forward!(asks_as => is_same_request(self: &Self, other: &Step<S>) -> bool);
}

impl Nemesis {
    forward!(problem => validation_error(self: &Self) -> Option<(String, String)>);
    forward!(expected => expected_fault_count(self: &Self, time_limit: Span) -> f64);
}

impl Latency {
    forward!(problem => validation_error(self: Self) -> Option<String>);
}

impl Load {
    forward!(problem => validation_error(self: &Self) -> Option<(&'static str, String)>);
    forward!(expected => expected_operation_count(self: &Self) -> f64);
}

impl Config {
    forward!(problem => validation_error(self: &Self) -> Option<(&'static str, String)>);
}

impl Times {
    forward!(named => metric_by_name(self: &Self, name: &str) -> Option<Metric>);
}

impl Quotient {
    forward!(of => from_fraction(numerator: u64, denominator: u64) -> Quotient);
}

impl Service {
    forward!(named => from_name(name: &str) -> Option<Service>);
}

impl Bounds {
    forward!(of => new(most: u32, kinds: impl IntoIterator<Item = Kind>) -> Bounds);
}

#[cfg(all(unix, feature = "cli"))]
impl Observations {
    forward!(of => from_recording(recording: &Recording) -> Observations);
}

impl Spread {
    forward!(of => from_recording(recording: &Recording, members: &Members) -> Spread);
}

impl Adjacency {
    forward!(of => neighbours_of(self: &Self, node: NodeId) -> Option<&[NodeId]>);
}

impl OccurrenceCounter {
    forward!(next => count_and_record(self: &mut Self, now: Time, key: (u64, u64)) -> u64);
}
