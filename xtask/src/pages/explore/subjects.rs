//! The scenarios to explore: the built-in protocols as they are, without retransmission, and without one of
//! their safeguards.

use rumormill::explore::{Bounds, Kind};
use rumormill::protocol::gossip::Gossip;
use rumormill::run::{Protocol, of};
use rumormill::time::Span;
use rumormill_protocols::counter::{GCounter, PnCounter};
use rumormill_protocols::flood::Flood;
use rumormill_protocols::g_set::GSet;
use rumormill_protocols::relay::Relay;

/// Why exploration cannot show the effect of the `entrust` safeguard.
const ENTRUST: &str = "this safeguard only helps against the loss of every disk that has a value, which does not count as a failure";

const VALUE: &str = r#"{ "type": "broadcast", "message": 1 }"#;

/// A protocol and a scenario to explore.
#[derive(Clone)]
pub(crate) struct Subject {
    pub(crate) name: String,
    pub(crate) protocol: &'static dyn Protocol,
    /// The scenario as JSON, without its name and number of nodes.
    pub(crate) rest: String,
    pub(crate) bounds: Bounds,
    /// Why exploration does not find a failure, if that is known in advance.
    pub(crate) why_not: &'static str,
}

impl Subject {
    /// Returns the scenario for this number of nodes.
    pub(crate) fn scope(&self, nodes: u32) -> String {
        format!(r#"{{ "name": "scope", "nodes": {nodes}, {} }}"#, self.rest)
    }
}

/// Returns the unchanged protocols.
pub(crate) fn whole() -> Vec<Subject> {
    let element = r#"{ "type": "add", "element": 1 }"#;
    let delta = r#"{ "type": "add", "delta": 1 }"#;
    vec![
        subject("gossip", of::<Gossip>(), r#""gossip": {}"#, "broadcast", VALUE),
        subject("flood", of::<Flood>(), r#""flood": {}"#, "broadcast", VALUE),
        subject("relay", of::<Relay>(), r#""relay": {}"#, "broadcast", VALUE),
        subject("g-set", of::<GSet>(), r#""g-set": {}"#, "g-set", element),
        subject("g-counter", of::<GCounter>(), r#""g-counter": {}"#, "g-counter", delta),
        subject("pn-counter", of::<PnCounter>(), r#""pn-counter": {}"#, "pn-counter", delta),
    ]
}

/// Returns protocols that never send a value again.
pub(crate) fn without_repair() -> Vec<Subject> {
    let gossip = r#""gossip": { "anti_entropy": null }"#;
    vec![
        subject("gossip without repair", of::<Gossip>(), gossip, "broadcast", VALUE),
        subject("flood without repair", of::<Flood>(), r#""flood": { "retry": null }"#, "broadcast", VALUE),
    ]
}

/// Creates a scenario with one request to n0 and a storm of 1 s.
fn subject(name: &str, protocol: &'static dyn Protocol, knobs: &str, workload: &str, asked: &str) -> Subject {
    let rest = format!(
        r#""protocol": {{ {knobs} }}, "workload": {{ "{workload}": {{ "time_limit": "1s" }} }}, "settle": "20s",
           "topology": "total", "network": {{ "latency": {{ "constant": "10ms" }} }},
           "operations": [{{ "at": "100ms", "node": "n0", "request": {asked} }}]"#
    );
    Subject { name: name.to_owned(), protocol, rest, bounds: Bounds::new(20, Kind::ALL), why_not: "" }
}

/// Returns protocols that lack retransmission or one of their safeguards.
pub(crate) fn without_safeguards() -> Vec<Subject> {
    let flood =
        |without: &str, kinds: &[Kind], why_not| guarded("flood", of::<Flood>(), without, kinds, why_not);
    let relay =
        |without: &str, kinds: &[Kind], why_not| guarded("relay", of::<Relay>(), without, kinds, why_not);
    let mut all = without_repair();
    all.extend([
        flood("tell_again", &[Kind::Lose, Kind::Crash], ""),
        flood("refill", &[Kind::Wipe], ""),
        flood("doubt_old_disks", &[Kind::Delay, Kind::Wipe], ""),
        relay("ask_after_disks", &[Kind::Delay, Kind::Wipe], ""),
        relay("send_again", &[Kind::Lose, Kind::Crash, Kind::Wipe], ""),
        relay("entrust", &[Kind::Lose, Kind::Wipe], ENTRUST),
    ]);
    all
}

/// Creates a scenario with two requests and a storm of 2 s. Nodes are down for 300 ms.
fn guarded(
    name: &str,
    protocol: &'static dyn Protocol,
    without: &str,
    kinds: &[Kind],
    why_not: &'static str,
) -> Subject {
    let rest = format!(
        r#""protocol": {{ "{name}": {{ "without": "{without}" }} }}, "workload": {{ "broadcast": {{ "time_limit": "2s" }} }},
           "settle": "20s", "topology": "total", "network": {{ "latency": {{ "constant": "10ms" }} }},
           "operations": [
               {{ "at": "100ms", "node": "n0", "request": {{ "type": "broadcast", "message": 1 }} }},
               {{ "at": "700ms", "node": "n1", "request": {{ "type": "broadcast", "message": 2 }} }}
           ]"#
    );

    let bounds = Bounds { lasting: Span::from_millis(300), ..Bounds::new(20, kinds.iter().copied()) };
    let kinds: Vec<&str> = kinds.iter().map(|kind| kind.name()).collect();
    let name = format!("{name} without `{without}` ({})", kinds.join(", "));
    Subject { name, protocol, rest, bounds, why_not }
}
