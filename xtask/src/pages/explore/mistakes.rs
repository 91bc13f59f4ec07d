//! The liars of the tests: nodes with one deliberate mistake each.
//! Their workloads draw the requests of the clients from the seed.

use rumormill::explore::{Bounds, Kind};
use rumormill::node::Node;
use rumormill::run::of;
use rumormill::time::Span;
use rumormill::workload::Workload;
use rumormill::workload::txn::append::Lists;
use rumormill::workload::txn::register::Registers;
use rumormill::workload::txn::step::Store;

use super::subjects::Subject;
use crate::liars::{
    broadcast, counter, counter_retries, counter_service, echo_ids, g_set, kafka, lin_kv, txn,
};

/// A mistake: its number, its description, and why an exploration with three nodes does not find it (empty if
/// it does).
type Lie = (u8, &'static str, &'static str);

const SHOWN: &str = "";
const NO_N3: &str = "there is no n3 among three nodes";

/// Returns all liars. The numbers of the mistakes are the same as in the tests.
pub(crate) fn all() -> Vec<Subject> {
    [
        liars::<broadcast::FaultyBroadcast>(&[
            (1, "forgets one value in twenty", SHOWN),
            (2, "shows a value twice in one read of twenty", SHOWN),
            (3, "invents a value in one read of twenty", SHOWN),
            (4, "n2 never answers a read", SHOWN),
            (5, "writes nothing to its disk", SHOWN),
            (6, "panics in one read of twenty", SHOWN),
            (7, "n2 reads what it read first forever", SHOWN),
            (8, "answers one request of twenty as if it were another", SHOWN),
        ]),
        liars::<counter::FaultyCounter>(&[
            (1, "uses its slot again after it lost its disk", SHOWN),
            (2, "counts duplicates", SHOWN),
            (3, "writes no count to its disk", SHOWN),
            (4, "n3 reads what it read first forever", NO_N3),
            (5, "n3 never answers a read", NO_N3),
        ]),
        liars::<g_set::FaultySet>(&[(1, "acknowledges before it is on disk", SHOWN)]),
        liars::<counter_retries::FaultyRetries>(&[(1, "counts what is sent again", SHOWN)]),
        liars::<counter_service::FaultyServiceClient>(&[
            (1, "reads a store that may show what is old", SHOWN),
            (2, "writes over what others added", SHOWN),
            (3, "answers before its service has", SHOWN),
            (4, "asks a store that forgets what comes at once", SHOWN),
        ]),
        liars::<echo_ids::FaultyEcho>(&[
            (1, "echoes one request of twenty wrongly", SHOWN),
            (2, "echoes another request one time in twenty", SHOWN),
            (3, "never echoes", SHOWN),
        ]),
        liars::<echo_ids::FaultyIds>(&[
            (4, "makes ids without a nonce", SHOWN),
            (5, "makes ids without its own number", SHOWN),
            (6, "draws its ids from 500", SHOWN),
            (7, "counts one id in twenty twice", SHOWN),
            (3, "never makes an id", SHOWN),
        ]),
        liars::<lin_kv::FaultyKv>(&[
            (1, "reads from a stale copy", SHOWN),
            (2, "loses races between changes", SHOWN),
            (3, "forgets one write in ten", SHOWN),
            (4, "invents the value of one read in ten", SHOWN),
        ]),
        liars::<kafka::FaultyLog>(&[
            (1, "gives one offset in five twice", SHOWN),
            (2, "forgets one message in five", SHOWN),
            (3, "skips a message in one poll of five", SHOWN),
            (4, "writes one message in five twice", SHOWN),
            (5, "turns the order round in one poll of five", SHOWN),
            (6, "invents a message in one poll of five", SHOWN),
            (7, "n2 never answers a poll", SHOWN),
            (8, "answers one send in five as if it were another request", SHOWN),
        ]),
        of_transactions::<Lists>(),
        of_transactions::<Registers>(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

fn of_transactions<S: Store>() -> Vec<Subject> {
    liars::<txn::FaultyStore<S>>(&[
        (1, "shows halves of one transaction in five", SHOWN),
        (2, "reads old values in one transaction of five", SHOWN),
        (3, "loses one transaction in five", SHOWN),
        (4, "invents what one transaction in five reads", SHOWN),
    ])
}

fn liars<N: Node<Workload: Workload>>(lies: &[Lie]) -> Vec<Subject> {
    let workload = <N::Workload as Workload>::NAME;
    let liar = |(lie, what, why_not): &Lie| {
        let rest = format!(
            r#""protocol": {{ "liar": {{ "lie": {lie} }} }}, "workload": {{ "{workload}": {{ "rate": 10, "time_limit": "1s" }} }},
               "settle": "5s", "topology": "total", "network": {{ "latency": {{ "constant": "10ms" }} }}"#
        );
        // Restart nodes quickly, while clients still send requests.
        let bounds = Bounds { lasting: Span::from_millis(100), ..Bounds::new(20, Kind::ALL) };
        Subject { name: format!("{workload}: {what}"), protocol: of::<N>(), rest, bounds, why_not }
    };
    lies.iter().map(liar).collect()
}
