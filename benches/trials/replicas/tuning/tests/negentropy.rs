//! negentropy 0.2.0: a reconciliation never ends. Fixed in 0.2.1.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use negentropy::Negentropy;
use rumormill::replicas::{Budget, Replicas, Update};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Edit {
    Insert { item: u16 },
}
impl Update for Edit {}

#[test]
fn replicas() {
    Replicas::new(
        "negentropy",
        |_| Items::new(),
        |items, &Edit::Insert { item }| items.insert(item),
        |items| items.clone(),
    )
    .pull_in_rounds(reconcile)
    .assert_pass_within(Budget::Seconds(5));
}

// The library's calls.

type Items = BTreeSet<u16>;

struct Session {
    client: Negentropy,
    relay: Negentropy,
    query: String,
}

/// Returns a hash in hexadecimal, because the protocol needs ids that look random.
fn to_id(item: u16) -> String {
    format!("{:016x}", BuildHasherDefault::<DefaultHasher>::new().hash_one(item))
}

fn seal(items: &Items) -> Negentropy {
    let mut sealed = Negentropy::new(8, None).unwrap();
    for &item in items {
        sealed.add_item(item.into(), to_id(item)).unwrap();
    }
    sealed.seal().unwrap();
    sealed
}

/// Makes one round trip, and copies the items that the client has found to be missing.
fn reconcile(session: Option<Session>, to: &mut Items, from: &mut Items) -> Option<Option<Session>> {
    let mut session = session.unwrap_or_else(|| {
        let mut client = seal(to);
        Session { query: client.initiate().unwrap(), client, relay: seal(from) }
    });

    let reply = session.relay.reconcile(&session.query).unwrap();
    let mut missing = Vec::new();
    session.query = session.client.reconcile_with_ids(reply, &mut Vec::new(), &mut missing).unwrap();
    to.extend(from.iter().filter(|&&item| missing.contains(&to_id(item))));

    (!session.query.is_empty()).then_some(Some(session))
}
