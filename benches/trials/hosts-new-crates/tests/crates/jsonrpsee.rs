//! Payments by JSON-RPC over WebSocket. Clients retry, and each order is charged once.
//! Planted: each attempt has a new idempotency key.

use crate::{Variant, budget};
use jsonrpsee::client_transport::ws::WsTransportClientBuilder;
use jsonrpsee::core::client::{Client, ClientBuilder, ClientT};
use jsonrpsee::{RpcModule, core::RpcResult, server::Server};
use rumormill_hosts::{Fault, NetworkFault, OrUnknown, Result, Test};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::time::timeout;

/// The charged order for each key. It stands for a database, so it outlives the server.
type Ledger = Arc<Mutex<BTreeMap<String, u64>>>;

/// Returns how often the order has been charged. Only a success keeps the connection.
async fn charge(slot: &mut Option<Client>, key: &str, order: u64) -> Result<u64> {
    let client = match slot.take() {
        Some(client) => client,
        None => {
            let url = "ws://bank:9000".parse()?;
            let (sender, receiver) = WsTransportClientBuilder::default().build(url).await?;
            ClientBuilder::default().build_with_tokio(sender, receiver)
        }
    };
    let charges = client.request("charge", (key, order)).await?;
    *slot = Some(client);
    Ok(charges)
}

fn check(name: &str, variant: Variant) {
    Test::new(name, move |sim| {
        sim.with_faults([NetworkFault::SilentDrop]);
        let ledger = Ledger::default();
        sim.host("bank", async move || {
            let mut module = RpcModule::new(ledger.clone());
            module.register_method("charge", |params, ledger, _| -> RpcResult<usize> {
                let (key, order) = params.parse()?;
                let mut ledger = ledger.lock().unwrap();
                ledger.insert(key, order);
                Ok(ledger.values().filter(|other| **other == order).count())
            })?;
            Ok(Server::builder().build("0.0.0.0:9000").await?.start(module))
        })
        .with_faults([Fault::Kill, Fault::Crash]);
        sim.clients("shop", 2, async |_| Ok(None)).step("pay", async move |slot, step| {
            let order = step.id();
            for attempt in 0..3 {
                let key = match variant {
                    Variant::Right => order.to_string(),
                    Variant::Planted => format!("{order}-{attempt}"),
                };
                let call = timeout(Duration::from_secs(2), charge(slot, &key, order));
                if let Ok(Ok(charges)) = call.await {
                    assert_eq!(charges, 1, "charges of one order");
                    return Ok(());
                }
            }
            Err("three attempts failed").or_unknown()
        });
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    check("jsonrpsee-right", Variant::Right);
}

#[test]
fn planted() {
    check("jsonrpsee-planted", Variant::Planted);
}
