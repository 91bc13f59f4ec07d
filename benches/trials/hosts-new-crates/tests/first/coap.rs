//! A dispenser that takes orders over CoAP. Planted: a retransmitted order is executed again.

use std::{
    collections::HashSet,
    io,
    net::SocketAddr,
    sync::{Arc, Mutex},
};

use coap::{
    Server, UdpCoAPClient,
    request::{CoapRequest, Method, RequestBuilder},
};
use rumormill_hosts::{Fault, OrUnknown, Test};

use crate::{Variant, budget};

/// The orders that the machine has physically executed.
type Dispensed = Arc<Mutex<Vec<Vec<u8>>>>;

async fn serve(dispensed: Dispensed, variant: Variant) -> io::Result<()> {
    let seen = Mutex::new(HashSet::new());
    Server::new_udp("0.0.0.0:5683")?
        .run(move |mut request: Box<CoapRequest<SocketAddr>>| {
            let order = request.message.payload.clone();
            if variant == Variant::Planted || seen.lock().unwrap().insert(order.clone()) {
                dispensed.lock().unwrap().push(order.clone());
            }
            if let Some(response) = &mut request.response {
                response.message.payload = order;
            }
            async { request }
        })
        .await
}

fn test(name: &'static str, variant: Variant) {
    Test::new(name, move |sim| {
        let dispensed = Dispensed::default();
        let output = dispensed.clone();
        sim.host("device", async move || Ok(serve(output.clone(), variant).await?));
        sim.clients("app", 2, async |_| Ok(UdpCoAPClient::new("device:5683").await?))
            .with_faults([Fault::Kill, Fault::Crash])
            .concurrent()
            .step("order", async move |client, step| {
                let order = step.id().to_be_bytes().to_vec();
                let request = RequestBuilder::new("/dispense", Method::Post)
                    .confirmable(true)
                    .token(Some(order.clone()))
                    .data(Some(order.clone()))
                    .build();
                let response = client.send(request).await.or_unknown()?;
                assert_eq!(response.message.payload, order);
                let times = dispensed.lock().unwrap().iter().filter(|&done| *done == order).count();
                assert_eq!(times, 1, "an order is executed once");
                Ok(())
            });
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    test("coap-right", Variant::Right);
}

#[test]
fn planted() {
    test("coap-planted", Variant::Planted);
}
